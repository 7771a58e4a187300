package settle

import (
	"reflect"
	"testing"

	"sluice/amqp/messaging"
	"sluice/tests/harness/slow"
)

// Each test has rows of situations with their results, and rules that must hold for every input.

// values is the number of values of each enumeration.
var values = map[reflect.Type]int{
	reflect.TypeFor[Exit]():                int(ExitForced) + 1,
	reflect.TypeFor[Cause]():               int(ByAddress) + 1,
	reflect.TypeFor[Sender]():              int(PresettledUpstream) + 1,
	reflect.TypeFor[messaging.StateKind](): int(messaging.StateDeclared) + 1, // the last terminal one
}

var keeps = []Keep{KeepNot, KeepForReturn, KeepForRepeat, KeepForRollback, KeepForRelease, KeepForDeparture, KeepForLoss, KeepForRefusal}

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
		case field.Type() == reflect.TypeFor[Keep]():
			for _, k := range keeps {
				field.SetUint(uint64(k))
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

type state = messaging.DeliveryState

var (
	released      = messaging.Released
	rejected      = messaging.Rejected(nil)
	modified      = messaging.Modified(false, false, nil)
	undeliverable = messaging.Modified(false, true, nil)
	annotated     = Modified(true, "x-opt-other")
	relayed       = WithHistory(WithWorkers(Failed, 7), History{Deliveries: 1}) // the refusal of another router's workers
)

// samples has each form of state that the decisions can tell apart.
var samples = []state{
	{},
	messaging.Received(0, 0),
	messaging.Accepted,
	{Kind: messaging.StateOther},
	{Kind: messaging.StateModified, Raw: []byte{0, 0x53, 0x27, 0xc0}}, // malformed
	rejected, released, modified, Failed, undeliverable, annotated, relayed, ReleasedByReceiver, ReturnedAfterLoss, Unmatched, EdgeOnly,
	messaging.Modified(true, true, nil),
	WithHistory(Modified(false, KeyReturned), History{Crashes: 1, Deliveries: 2}),
	WithWorkers(ReturnedAfterLoss, SomeWorkers),
	WrapLost(Failed),
	Retired([]byte("ticket")),
}

// Deliveries that have been sent, named after their receivers.
var (
	plain        = Outgoing{Sent: true}
	redelivering = Outgoing{Sent: true, Keep: KeepForLoss}
	transacted   = Outgoing{Sent: true, Keep: KeepForLoss, Transacted: true}
	subscriber   = Outgoing{Sent: true, Keep: KeepForRollback, Transacted: true}
	listener     = Outgoing{Sent: true, Keep: KeepForRepeat}
	jmsConsumer  = Outgoing{Sent: true, Keep: KeepForRelease, Queue: true}
	worker       = Outgoing{Sent: true, Keep: KeepForRefusal}
	jmsWorker    = Outgoing{Sent: true, Keep: KeepForRefusal, Queue: true, Transacted: true}
	partner      = Outgoing{Sent: true, Keep: KeepForReturn, PeerReturns: true}
	remoteWorker = Outgoing{Sent: true, Keep: KeepForRefusal, PeerReturns: true}
	plainHop     = Outgoing{Sent: true, Keep: KeepForReturn, ToHop: true}
)

func told(o Outgoing) Outgoing {
	o.Told = true
	return o
}

func abandoned(o Outgoing) Outgoing {
	o.Abandoned = true
	return o
}

func halfSent(o Outgoing) Outgoing {
	o.Sent = false
	return o
}

func TestRetriesAndNeedsOutcome(t *testing.T) {
	for _, c := range []struct {
		o       Outgoing
		retries Retries
		needs   bool
	}{
		{plain, 0, false},
		{Outgoing{Sent: true, ToHop: true, PeerReturns: true, Transacted: true, Queue: true}, 0, false},
		{Outgoing{Sent: true, Keep: KeepForReturn, Transacted: true, Queue: true}, 0, false},
		{redelivering, AfterLoss, true},
		{transacted, AfterLoss | AfterRollback, true},
		{subscriber, AfterRollback, true},
		{jmsConsumer, AfterRelease, true},
		{worker, AfterLoss | AfterRefusal, true},
		{remoteWorker, AfterLoss | AfterRefusal | AfterReturn, true},
		{told(jmsWorker), 0, false},
		{abandoned(jmsWorker), 0, false},
		{partner, AfterReturn, true},
		{told(partner), AfterReturn, false},
		{abandoned(partner), AfterReturn, true},
		{plainHop, 0, true},
		{halfSent(plainHop), 0, false},
	} {
		if retries, needs := c.o.Retries(), NeedsOutcome(c.o); retries != c.retries || needs != c.needs {
			t.Errorf("%+v: got %d and %t", c, retries, needs)
		}
	}
}

func TestOnDisposition(t *testing.T) {
	for name, c := range map[string]struct {
		d     Disposition
		state state
		want  Action
	}{
		"a plain receiver releases":             {Disposition{Outgoing: plain}, released, Report},
		"redeliver covers only a loss":          {Disposition{Outgoing: redelivering, Closing: true}, released, Report},
		"a rollback":                            {Disposition{Outgoing: transacted}, Failed, Retry},
		"a rollback without a failure":          {Disposition{Outgoing: transacted}, modified, Retry},
		"a rollback after the detach":           {Disposition{Outgoing: transacted, LinkGone: true}, Failed, Retry},
		"the last rollback":                     {Disposition{Outgoing: transacted, LastRollback: true}, Failed, Report},
		"a release is no attempt":               {Disposition{Outgoing: transacted, LastRollback: true}, released, Retry},
		"annotations are for the sender":        {Disposition{Outgoing: transacted}, annotated, Report},
		"a rollback in mid-message":             {Disposition{Outgoing: halfSent(transacted)}, Failed, Report},
		"a subscriber's rollback":               {Disposition{Outgoing: subscriber}, Failed, RetrySame},
		"that subscriber has gone":              {Disposition{Outgoing: subscriber, LinkGone: true}, Failed, Report},
		"a subscriber releases":                 {Disposition{Outgoing: listener}, released, RetrySame},
		"a subscriber fails":                    {Disposition{Outgoing: listener}, Failed, RetrySame},
		"a subscriber's last attempt":           {Disposition{Outgoing: listener, LastRepeat: true}, released, Report},
		"a subscriber's annotations":            {Disposition{Outgoing: listener}, annotated, Report},
		"a closing consumer's prefetch":         {Disposition{Outgoing: jmsConsumer, Closing: true}, released, Retry},
		"a closing consumer's failure":          {Disposition{Outgoing: jmsConsumer, Closing: true}, Failed, Report},
		"an open consumer releases":             {Disposition{Outgoing: jmsConsumer}, released, Report},
		"a closing worker's prefetch":           {Disposition{Outgoing: Outgoing{Sent: true, Keep: KeepForRefusal, Queue: true}, Closing: true}, released, RetryOthers},
		"a worker releases":                     {Disposition{Outgoing: worker}, released, RetryOthers},
		"a worker fails":                        {Disposition{Outgoing: worker}, annotated, RetryOthers},
		"a worker gives a job up":               {Disposition{Outgoing: worker, Job: true}, undeliverable, Report},
		"a worker rejects a job":                {Disposition{Outgoing: worker, Job: true}, rejected, Report},
		"it becomes a dead letter":              {Disposition{Outgoing: worker, Job: true, WantedBack: true}, rejected, ReturnFinal},
		"but not after an outcome":              {Disposition{Outgoing: told(worker), Job: true, WantedBack: true}, rejected, Report},
		"a job is rolled back":                  {Disposition{Outgoing: jmsWorker, Job: true}, Failed, RetryOthers},
		"a shared message is rolled back":       {Disposition{Outgoing: jmsWorker}, Failed, Retry},
		"the sender has an outcome":             {Disposition{Outgoing: told(worker)}, Failed, Report},
		"remote workers refuse":                 {Disposition{Outgoing: remoteWorker}, relayed, RetryOthers},
		"a remote worker releases":              {Disposition{Outgoing: remoteWorker}, ReleasedByReceiver, RetryOthers},
		"a router without the setting":          {Disposition{Outgoing: remoteWorker, Job: true}, Failed, RetryOthers},
		"the same for a shared message":         {Disposition{Outgoing: remoteWorker}, Failed, Report},
		"a job has found no worker":             {Disposition{Outgoing: remoteWorker, Job: true}, released, GiveBack},
		"a job has lost its worker":             {Disposition{Outgoing: remoteWorker, Job: true}, ReturnedAfterLoss, GiveBack},
		"a partner returns a message":           {Disposition{Outgoing: partner}, released, GiveBack},
		"also in mid-message":                   {Disposition{Outgoing: halfSent(partner)}, released, GiveBack},
		"its receiver releases":                 {Disposition{Outgoing: partner}, ReleasedByReceiver, Report},
		"its receiver is lost":                  {Disposition{Outgoing: partner}, ReturnedAfterLoss, Report},
		"likewise, with redeliver":              {Disposition{Outgoing: Outgoing{Keep: KeepForLoss, PeerReturns: true}}, ReturnedAfterLoss, GiveBack},
		"a plain hop releases":                  {Disposition{Outgoing: plainHop}, released, Report},
		"and the sender would not hear it":      {Disposition{Outgoing: plainHop, SenderSettled: true}, released, GiveBack},
		"and the message awaits a broker":       {Disposition{Outgoing: plainHop, AwaitsBroker: true}, released, GiveBack},
		"a plain hop releases in mid-message":   {Disposition{Outgoing: halfSent(plainHop), SenderSettled: true}, released, Report},
		"a receiver releases a settled message": {Disposition{Outgoing: redelivering, SenderSettled: true}, released, Report},
	} {
		if got := OnDisposition(c.d, c.state); got != c.want {
			t.Errorf("%s: got %d, want %d", name, got, c.want)
		}
	}
	every(func(d Disposition) {
		for _, s := range samples {
			switch got := OnDisposition(d, s); {
			case got != Report && (d.Keep == KeepNot || s.Kind == messaging.StateAccepted):
				t.Fatalf("%+v, %+v: the fast path would skip action %d", d, s, got)
			case got != Report && RefusesForGood(s) && (got != ReturnFinal || !d.WantedBack):
				t.Fatalf("%+v, %+v: action %d after a final refusal", d, s, got)
			}
		}
	})
}

func TestOnLinkEnd(t *testing.T) {
	type byExit [ExitForced + 1]Action // lost, silent, clean, final, blames, forced
	always := func(a Action) byExit { return byExit{a, a, a, a, a, a} }
	reported := byExit{ReportFailed, FailOldest, ReportReleased, Report, ReportFailed, ReportFailed}
	retried := byExit{RetryFailed, FailOldest, Retry, Report, RetryFailed, RetryFailed}
	for e, want := range map[LinkEnd]byExit{
		{Outgoing: plain, Complete: true}:             reported,
		{Outgoing: plain, EdgeDetached: true}:         reported,
		{Outgoing: plain, Fanout: true}:               always(ReportFailed),
		{Outgoing: halfSent(plain)}:                   always(ReportFailed),
		{Outgoing: redelivering, Complete: true}:      retried,
		{Outgoing: halfSent(redelivering)}:            always(ReportFailed),
		{Outgoing: worker, Complete: true}:            retried,
		{Outgoing: worker, WantedBack: true}:          {RetryFailed, FailOldest, Retry, ReturnFinal, RetryFailed, RetryFailed},
		{Outgoing: halfSent(worker)}:                  always(RetryFailed),
		{Outgoing: told(worker)}:                      always(ReportFailed),
		{Outgoing: abandoned(worker)}:                 always(ReportFailed),
		{Outgoing: jmsConsumer, Complete: true}:       {ReportFailed, FailOldest, Retry, Report, ReportFailed, RetryFailed},
		{Outgoing: partner, Complete: true}:           reported,
		{Outgoing: partner, EdgeDetached: true}:       always(GiveBack),
		{Outgoing: told(partner), EdgeDetached: true}: always(ReportFailed),
	} {
		for exit, action := range want {
			e.Exit = Exit(exit)
			if got := OnLinkEnd(e); got != action {
				t.Errorf("%+v: got %d, want %d", e, got, action)
			}
		}
	}
	every(func(e LinkEnd) {
		got := OnLinkEnd(e)
		again := got == Retry || got == RetryFailed || got == GiveBack || got == ReturnFinal
		if again && (e.Keep == KeepNot || e.Told) {
			t.Fatalf("%+v: action %d without the bytes, or after an outcome", e, got)
		}
	})
}

// arrivedOrUnwanted holds for what neither the balance nor a drop counter may count as a failure.
func arrivedOrUnwanted(e End, s *state) bool {
	if e.Told != 0 && e.Told != s.Kind {
		return e.Told == messaging.StateAccepted
	}
	return CountedAs(s) == messaging.StateAccepted || Has(s, KeyEdgeOnly) || s.Kind == 0 && !e.Aborted
}

type verdicts []struct {
	e       End
	outcome *state
	want    Verdict // without the fate
}

func (rows verdicts) check(t *testing.T, decide func(End, Message, *state) Verdict) {
	for i, row := range rows {
		got := decide(row.e, Message{}, row.outcome)
		row.want.Fate = got.Fate
		if got != row.want {
			t.Errorf("row %d, %+v: got %+v, want %+v", i, row.e, got, row.want)
		}
	}
}

func TestOnEnd(t *testing.T) {
	refused := func(loss Loss) Verdict { return Verdict{Missed: true, Final: true, Loss: loss} }
	verdicts{
		// A sender that acts on outcomes loses nothing.
		{End{Cause: ByReceiver}, &released, refused(NotLost)},
		{End{Cause: ByReceiver}, &Failed, refused(NotLost)},
		{End{Cause: ByReceiver, SenderWaits: true}, &rejected, Verdict{Report: true}},
		{End{Cause: ByReceiver, Told: messaging.StateAccepted}, &released, Verdict{}},
		{End{Cause: ByReceiver, Abandoned: true, Shared: true}, &released, Verdict{}},
		{End{Cause: ByAddress}, &released, Verdict{}},
		// A subscriber that leaves misses nothing, unlike a shared subscription or a router that is lost.
		{End{Cause: ByLinkEnd}, &Failed, Verdict{}},
		{End{Cause: ByLinkEnd, Shared: true}, &Failed, Verdict{Missed: true}},
		{End{Cause: ByLinkEnd, ToRouter: true}, &Failed, Verdict{Missed: true}},
		{End{Cause: ByLinkEnd, ToRouter: true, Detached: true}, &Failed, Verdict{}},
		// Pre-settled messages count at their first router.
		{End{Cause: ByReceiver, Sender: Presettled}, &released, refused(LostNoReceiver)},
		{End{Cause: ByReceiver, Sender: Presettled}, &ReleasedByReceiver, refused(LostNoReceiver)},
		{End{Cause: ByReceiver, Sender: Presettled}, &rejected, refused(LostFailed)},
		{End{Cause: ByReceiver, Sender: Presettled}, &Failed, refused(LostFailed)},
		{End{Cause: ByReceiver, Sender: Presettled}, &ReturnedAfterLoss, refused(LostFailed)},
		{End{Cause: ByReceiver, Sender: Presettled}, &modified, refused(NotLost)},
		{End{Cause: ByReceiver, Sender: Presettled, FromService: true}, &released, refused(NotLost)},
		{End{Cause: ByReceiver, Sender: Presettled, FromRouter: true}, &released, Verdict{}},
		{End{Cause: ByLinkEnd, Sender: Presettled}, &Failed, Verdict{Loss: LostFailed}},
		{End{Cause: ByLink, Sender: Presettled}, &released, Verdict{Missed: true}},
		{End{Cause: ByLink, Sender: Presettled}, &Failed, Verdict{Missed: true}},
		{End{Cause: ByLink, Sender: Presettled, Aborted: true}, &released, Verdict{Loss: LostNoReceiver}},
		{End{Cause: ByReceiver, Sender: PresettledUpstream}, &rejected, refused(NotLost)},
		{End{Cause: ByLinkEnd, Sender: PresettledUpstream, ToRouter: true}, &Failed, Verdict{Missed: true}},
		// Copies.
		{End{Cause: ByReceiver, Sender: Presettled, Fanout: true}, &Failed, refused(NotLost)},
		{End{Cause: ByReceiver, Sender: Presettled, Fanout: true}, &rejected, refused(LostFailed)},
		{End{Cause: ByAddress, Sender: Presettled, Fanout: true}, &released, Verdict{Loss: LostNoReceiver, IfLast: true}},
		{End{Cause: ByLinkEnd, Sender: Presettled, Fanout: true}, &Failed, Verdict{Loss: LostFailed, IfLast: true}},
		{End{Cause: ByLinkEnd, Sender: PresettledUpstream, Fanout: true}, &Failed, Verdict{}},
		{End{Cause: ByLinkEnd, Sender: PresettledUpstream, Fanout: true, ToRouter: true}, &Failed, Verdict{Missed: true, Loss: LostFailed}},
		{End{Cause: ByReceiver, Sender: PresettledUpstream, Fanout: true, ToRouter: true}, &Failed, refused(NotLost)},
		// Senders that ignore the outcome, or have had one.
		{End{Cause: ByReceiver, Sender: IgnoresOutcome}, &released, refused(LostNoReceiver)},
		{End{Cause: ByReceiver, Sender: IgnoresOutcome, Abandoned: true}, &released, refused(NotLost)},
		{End{Cause: ByReceiver, Sender: IgnoresOutcome, ToRouter: true, Expired: true}, &undeliverable, refused(LostExpired)},
		{End{Cause: ByReceiver, Sender: IgnoresOutcome, ToRouter: true, Expired: true}, &Failed, refused(LostFailed)},
		{End{Cause: ByReceiver, Sender: IgnoresOutcome, ToRouter: true}, &undeliverable, refused(NotLost)},
		{End{Cause: ByReceiver, Sender: IgnoresOutcome, Expired: true}, &undeliverable, refused(NotLost)},
		{End{Cause: ByLink, Sender: IgnoresOutcome, ToRouter: true, Expired: true}, &undeliverable, Verdict{Missed: true}},
		{End{Cause: ByReceiver, Sender: Presettled, ToRouter: true, Expired: true}, &undeliverable, refused(NotLost)},
		{End{Cause: ByReceiver, AcceptedEarly: true}, &rejected, Verdict{Missed: true, Final: true}},
		{End{Cause: ByLinkEnd, AcceptedEarly: true, Queue: true}, &Failed, Verdict{Missed: true, Loss: LostFailed}},
		// No outcome.
		{End{Cause: ByTransfer, Sender: Presettled, SenderWaits: true}, nil, Verdict{}},
		{End{Cause: BySender, AcceptedEarly: true}, nil, Verdict{}},
		{End{Cause: BySender, Told: messaging.StateAccepted}, nil, Verdict{}},
		{End{Cause: BySender, Told: messaging.StateReleased}, nil, refused(NotLost)},
		{End{Cause: ByLinkEnd, Told: messaging.StateReleased}, nil, Verdict{}},
	}.check(t, OnEnd)
}

func TestOnEndForEveryInput(t *testing.T) {
	slow.Test(t)
	every(func(e End) {
		for i := range samples {
			s := &samples[i]
			switch got := OnEnd(e, Message{}, s); {
			case got.Report != e.SenderWaits:
				t.Fatalf("%+v, %+v: the outcome is reported: %t", e, s, got.Report)
			case s.Kind == messaging.StateAccepted && got != Verdict{Fate: got.Fate, Report: got.Report}:
				t.Fatalf("%+v: the fast path would skip %+v", e, got)
			case got.Fate.failed() == arrivedOrUnwanted(e, s), got.Loss != NotLost && !got.Fate.failed():
				t.Fatalf("%+v, %+v: the fate is %v", e, s, got.Fate)
			case got.Loss != NotLost && e.Sender == Resends && !e.AcceptedEarly:
				t.Fatalf("%+v, %+v: lost, although the sender resends", e, s)
			}
		}
	})
}

func TestOnDrop(t *testing.T) {
	verdicts{
		{End{}, &released, Verdict{Report: true}},
		{End{Sender: PresettledUpstream}, &released, Verdict{Report: true}},
		{End{Sender: IgnoresOutcome}, &released, Verdict{Report: true, Loss: LostNoReceiver}},
		{End{Sender: Presettled}, &rejected, Verdict{Loss: LostNoReceiver}},
		{End{Sender: Presettled}, &messaging.Accepted, Verdict{}},
		{End{Sender: Presettled}, &EdgeOnly, Verdict{}},
		{End{Sender: Presettled}, &Unmatched, Verdict{Loss: Unwanted}},
		{End{Sender: Presettled, Fanout: true}, &Unmatched, Verdict{Loss: Unwanted, IfLast: true}},
		{End{Sender: Presettled, Fanout: true}, &released, Verdict{Loss: LostNoReceiver, IfLast: true}},
		{End{Sender: Presettled, Fanout: true}, &Failed, Verdict{}},
	}.check(t, OnDrop)
	for _, s := range samples {
		if got := OnDrop(End{}, Message{}, &s); got.Fate.failed() == arrivedOrUnwanted(End{}, &s) {
			t.Errorf("%+v: the fate is %v", s, got.Fate)
		}
	}
}
