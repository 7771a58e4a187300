package settle

import (
	"bytes"
	"testing"

	"sluice/amqp/encoding"
	"sluice/amqp/messaging"
)

// Whatever a peer has put into an outcome, an entry that is added comes out again, and nothing panics.
func FuzzOutcomeAnnotations(f *testing.F) {
	for _, s := range []messaging.DeliveryState{
		Failed, ReleasedByReceiver, withNumber(ReturnedAfterLoss, keyCrashes, 3), WrapLost(messaging.Released),
		WrapLost(Unmatched), WrapLost(WrapLost(Failed)), EdgeOnly, Unmatched,
		WithPartial(ReturnedAfterLoss, Partial{7, "a bc"}), WithWorkers(ReturnedAfterLoss, SomeWorkers),
	} {
		f.Add(s.Raw, uint64(1)<<40)
	}
	f.Fuzz(func(t *testing.T, raw []byte, n uint64) {
		dec := encoding.NewDecoder(raw)
		outcome, err := messaging.DecodeDeliveryState(&dec)
		if err != nil || outcome.Kind != messaging.StateModified {
			return
		}
		if inner, lost := UnwrapLost(outcome); lost && (inner.Kind == messaging.StateAccepted || Has(&inner, KeyLost)) {
			t.Errorf("%x turns a loss into %x", raw, inner.Raw)
		}
		if got := WithoutKeys(outcome); hasOutcomeKey(got.Raw) {
			t.Errorf("%x of a client is believed as %x", raw, got.Raw)
		}
		if p := partialOf(outcome); partialOf(WithPartial(Failed, p)) != p {
			t.Errorf("%+v of %x changes when it is passed on", p, raw)
		}
		cutNumber(outcome, keyCrashes)
		before, entries, _ := annotationsOf(outcome)
		rest, got, found := cutNumber(withNumber(outcome, keyWorkers, n), keyWorkers)
		if !found || Has(&outcome, keyWorkers) { // the peer's entries may be malformed
			return
		}
		after, kept, _ := annotationsOf(rest)
		if got != n || !bytes.Equal(kept, entries) || after.DeliveryFailed != before.DeliveryFailed || after.UndeliverableHere != before.UndeliverableHere {
			t.Errorf("%x with %d became %x with %d", raw, n, rest.Raw, got)
		}
	})
}
