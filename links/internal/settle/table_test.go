package settle

import (
	"reflect"
	"testing"

	"sluice/amqp/messaging"
)

// Each test runs one function of the table for every input. It compares the result with flat conditions that share no
// decision with the table, and checks the rules that must hold whatever those say.

// values is the number of values of each enumeration.
var values = map[reflect.Type]int{
	reflect.TypeFor[Keep]():                int(KeepForRelease) + 1,
	reflect.TypeFor[Exit]():                int(ExitForced) + 1,
	reflect.TypeFor[Cause]():               int(ByAddress) + 1,
	reflect.TypeFor[Sender]():              int(PresettledUpstream) + 1,
	reflect.TypeFor[messaging.StateKind](): int(messaging.StateDeclared) + 1, // the last terminal one
}

// every calls f with each value of a struct, so that a new field is covered too.
func every[T any](f func(T)) {
	var x T
	v := reflect.ValueOf(&x).Elem()
	var fill func([]reflect.StructField)
	fill = func(fields []reflect.StructField) {
		if len(fields) == 0 {
			f(x)
			return
		}
		switch field := v.FieldByIndex(fields[0].Index); {
		case fields[0].Anonymous:
			fill(fields[1:])
		case field.Kind() == reflect.Bool:
			for _, b := range []bool{false, true} {
				field.SetBool(b)
				fill(fields[1:])
			}
		case values[field.Type()] == 0:
			panic("add " + field.Type().String() + " to values")
		default:
			for i := range values[field.Type()] {
				field.SetUint(uint64(i))
				fill(fields[1:])
			}
		}
	}
	fill(reflect.VisibleFields(v.Type()))
}

// A sample is a state, and what it means.
type sample struct {
	state    messaging.DeliveryState
	again    bool // it asks only for another delivery
	failed   bool // it raises the delivery-count
	refusal  bool // if a worker gives it
	relayed  bool // it is a refusal if a router that returns messages gives it
	released bool
	returned bool

	undeliverable bool
}

// samples has each form of state that the table can tell apart.
var samples = []sample{
	{},
	{state: messaging.Received(0, 0)},
	{state: messaging.Accepted},
	{state: messaging.Rejected(nil)},
	{state: messaging.DeliveryState{Kind: messaging.StateOther}},
	{state: messaging.DeliveryState{Kind: messaging.StateModified, Raw: []byte{0, 0x53, 0x27, 0xc0}}}, // malformed
	{state: messaging.Released, again: true, refusal: true, released: true},
	{state: messaging.Modified(false, false, nil), again: true, refusal: true},
	{state: Failed, again: true, failed: true, refusal: true},
	{state: messaging.Modified(false, true, nil), undeliverable: true},
	{state: messaging.Modified(true, true, nil), failed: true, undeliverable: true},
	{state: Modified(true, "x-opt-other"), failed: true, refusal: true},
	{state: ReleasedByReceiver, refusal: true, relayed: true, released: true},
	{state: ReturnedAfterLoss, failed: true, refusal: true, returned: true},
	{state: WithHistory(Modified(false, KeyReturned), History{1, 2}), refusal: true, returned: true},
	{state: WithWorkers(ReturnedAfterLoss, SomeWorkers), failed: true, refusal: true, relayed: true, returned: true},
	{state: WithHistory(WithWorkers(Failed, 7), History{0, 1}), failed: true, refusal: true, relayed: true},
	{state: Unmatched, refusal: true},
	{state: EdgeOnly, refusal: true},
	{state: WrapLost(Failed), failed: true, refusal: true},
	{state: Retired([]byte("ticket")), failed: true},
}

func keptFor(o Outgoing) (peer, rollback, release, refusal bool) {
	open := o.Keep >= KeepForLoss && !o.Told && !o.Abandoned
	return o.Keep != KeepNot && o.PeerReturns, open && o.Transacted, open && o.Queue, open && o.Keep == KeepForRefusal
}

func keptForLoss(o Outgoing) bool { return o.Keep == KeepForLoss && !o.Told && !o.Abandoned }

func TestRetriesAndNeedsOutcome(t *testing.T) {
	every(func(o Outgoing) {
		peer, rollback, release, refusal := keptFor(o)
		events := map[Retries]bool{AfterReturn: peer, AfterRollback: rollback, AfterRelease: release, AfterRefusal: refusal}
		events[AfterLoss] = refusal || keptForLoss(o)
		for event, want := range events {
			if o.Retries().Any(event) != want {
				t.Fatalf("%+v: event %b is not %v", o, event, want)
			}
		}
		atHop := o.Sent && o.Keep != KeepNot && o.ToHop
		want := keptForLoss(o) || rollback || release || refusal || (peer || atHop) && !o.Told
		if NeedsOutcome(o) != want {
			t.Fatalf("%+v: NeedsOutcome is not %v", o, want)
		}
	})
}

func wantOnDisposition(d Disposition, s sample) Action {
	_, rollback, release, refusal := keptFor(d.Outgoing)
	released := s.state.Kind == messaging.StateReleased
	prefetched := released && release && !refusal && d.Closing
	hopeless := s.failed && (d.LastRollback || d.Job) || d.Keep == KeepForRollback && d.LinkGone
	again := (rollback || prefetched) && s.again && d.Sent && !hopeless
	unheard := d.ToHop && d.SenderSettled || d.AwaitsBroker
	switch {
	case again && d.Keep == KeepForRollback:
		return RetrySame
	case again:
		return Retry
	case refusal && (s.relayed || s.refusal && !d.PeerReturns), refusal && d.Job && s.refusal && !released && !s.returned:
		return RetryOthers
	case d.Keep == KeepNot, !d.PeerReturns && (!d.Sent || !unheard):
		return Report
	case released, d.Keep >= KeepForLoss && s.returned:
		return GiveBack
	}
	return Report
}

func TestOnDisposition(t *testing.T) {
	every(func(d Disposition) {
		for _, s := range samples {
			got, want := OnDisposition(d, s.state), wantOnDisposition(d, s)
			switch {
			case got != want:
				t.Fatalf("%+v, %+v: got %d, want %d", d, s, got, want)
			case got != Report && (d.Keep == KeepNot || s.state.Kind == messaging.StateAccepted):
				t.Fatalf("%+v, %+v: the fast path would skip action %d", d, s, got)
			case got != Report && RefusesForGood(s.state):
				t.Fatalf("%+v, %+v: action %d after a final refusal", d, s, got)
			}
		}
	})
}

func wantOnLinkEnd(e LinkEnd) Action {
	peer, _, release, refusal := keptFor(e.Outgoing)
	loss := refusal || keptForLoss(e.Outgoing) && e.Complete
	failed := e.Exit == ExitLost || e.Exit == ExitBlames || e.Fanout || e.Told || e.Abandoned || !e.Sent
	switch {
	case e.EdgeDetached && peer && !e.Told:
		return GiveBack
	case failed && loss:
		return RetryFailed
	case failed:
		return ReportFailed
	case e.Exit == ExitForced && (loss || release):
		return RetryFailed
	case e.Exit == ExitForced:
		return ReportFailed
	case e.Exit == ExitSilent:
		return FailOldest
	case e.Exit == ExitFinal:
		return Report
	case loss, release:
		return Retry
	}
	return ReportReleased
}

func TestOnLinkEnd(t *testing.T) {
	every(func(e LinkEnd) {
		got, want := OnLinkEnd(e), wantOnLinkEnd(e)
		if got != want {
			t.Fatalf("%+v: got %d, want %d", e, got, want)
		}
		again := got == Retry || got == RetryFailed || got == GiveBack
		if again && (e.Keep == KeepNot || e.Told) {
			t.Fatalf("%+v: action %d without the bytes, or after an outcome", e, got)
		}
	})
}

func wantMissed(e End, kind messaging.StateKind) (missed, final bool) {
	if e.Told != 0 {
		kind = e.Told
	}
	exempt := e.Cause == ByAddress || e.FromRouter || e.Aborted || e.Abandoned && e.Shared
	unsubscribed := e.Cause == ByLinkEnd && !e.Shared && (e.Detached || !e.ToRouter)
	failure := kind == messaging.StateReleased || kind == messaging.StateModified ||
		kind == messaging.StateRejected && e.Sender >= Presettled
	missed = !exempt && (e.AcceptedEarly && kind != messaging.StateAccepted || !unsubscribed && failure)
	return missed, missed && e.Cause == ByReceiver && !e.AcceptedEarly
}

func wantLoss(e End, s *sample) (loss Loss, ifLast bool) {
	presettled := e.Sender == Presettled && !e.FromRouter
	ignored := e.Sender == IgnoresOutcome && !e.AcceptedEarly && !e.Abandoned
	unnoticed := presettled || e.AcceptedEarly && e.Queue || ignored
	undelivered := e.Cause == ByLinkEnd || s.state.Kind == messaging.StateRejected ||
		s.released && (e.Cause != ByLink || e.Aborted) ||
		e.Cause == ByReceiver && !e.Fanout && (s.again && s.failed || s.returned)
	switch {
	case e.Cause == ByLinkEnd && e.Fanout && e.ToRouter && e.Sender == PresettledUpstream:
		return LostFailed, false
	case ignored && s.undeliverable && e.Expired && e.ToRouter && e.Cause == ByReceiver:
		return LostExpired, false
	case presettled && e.FromService, !unnoticed, !undelivered:
		return NotLost, false
	case s.released:
		return LostNoReceiver, e.Fanout
	}
	return LostFailed, e.Fanout && e.Cause == ByLinkEnd && !e.ToRouter
}

// arrivedOrUnwanted holds for what neither the balance nor a drop counter may count as a failure.
func arrivedOrUnwanted(e End, state *messaging.DeliveryState) bool {
	if e.Told != 0 && e.Told != state.Kind {
		return e.Told == messaging.StateAccepted
	}
	return CountedAs(state) == messaging.StateAccepted || Has(state, KeyEdgeOnly) || state.Kind == 0 && !e.Aborted
}

func TestOnEnd(t *testing.T) {
	every(func(e End) {
		for _, s := range samples {
			want := Verdict{Report: e.SenderWaits} // which is all that the fast path does
			if s.state.Kind != messaging.StateAccepted {
				want.Missed, want.Final = wantMissed(e, CountedAs(&s.state))
				want.Loss, want.IfLast = wantLoss(e, &s)
			}
			got := OnEnd(e, Message{}, &s.state)
			want.Fate = got.Fate
			if arrivedOrUnwanted(e, &s.state) {
				want.Loss, want.IfLast = NotLost, false
			}
			switch {
			case got.Fate.failed() == arrivedOrUnwanted(e, &s.state):
				t.Fatalf("%+v, %+v: the fate is %v", e, s, got.Fate)
			case got != want:
				t.Fatalf("%+v, %+v: got %+v, want %+v", e, s, got, want)
			case got.Loss != NotLost && e.Sender == Resends && !e.AcceptedEarly:
				t.Fatalf("%+v, %+v: lost, although the sender resends", e, s)
			}
		}
	})
}

func TestOnEndWithoutOutcome(t *testing.T) {
	every(func(e End) {
		got := OnEnd(e, Message{}, nil)
		want := Verdict{Fate: got.Fate}
		if e.Cause == BySender && e.Told != 0 {
			second := e
			second.Cause = ByReceiver
			want.Missed, want.Final = wantMissed(second, e.Told)
		}
		if got != want {
			t.Fatalf("%+v: got %+v, want %+v", e, got, want)
		}
	})
}

func TestOnDrop(t *testing.T) {
	type drop struct {
		Sender Sender
		Fanout bool
	}
	every(func(d drop) {
		for _, s := range samples {
			e := End{Sender: d.Sender, Fanout: d.Fanout}
			got := OnDrop(e, Message{}, &s.state)
			lost := !arrivedOrUnwanted(e, &s.state)
			if d.Fanout {
				lost = s.state.Kind == messaging.StateReleased
			}
			want := Verdict{Fate: got.Fate, Report: d.Sender != Presettled}
			switch unnoticed := d.Sender == Presettled || d.Sender == IgnoresOutcome; {
			case unnoticed && lost:
				want.Loss, want.IfLast = LostNoReceiver, d.Fanout
			case unnoticed && IsUnmatched(&s.state):
				want.Loss, want.IfLast = Unwanted, d.Fanout
			}
			if got != want || got.Fate.failed() == arrivedOrUnwanted(e, &s.state) {
				t.Fatalf("%+v, %+v: got %+v, want %+v", d, s, got, want)
			}
		}
	})
}
