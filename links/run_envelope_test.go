package links

import (
	"bytes"
	"slices"
	"strings"
	"testing"

	"sluice/amqp"
	"sluice/amqp/encoding"
	"sluice/amqp/messaging"
)

// A message that shares the envelope of a run means what it would mean alone, and goes out the same.
func FuzzSharedEnvelope(f *testing.F) {
	entry := func(key string, v any) encoding.Map { return encoding.Map{{Key: amqp.Symbol(key), Value: v}} }
	routers := slices.Concat(entry("x-opt-qd.to", "q"), entry("x-opt-qd.ingress", "0/B"), entry("x-opt-qd.trace", []any{"0/B"}))
	var seeds [][]byte
	for _, own := range []encoding.Map{nil, entry("k", "1"), entry("k", strings.Repeat("2", 300)), entry("x-opt-qd.phase", int32(1))} {
		for _, all := range []encoding.Map{own, slices.Concat(routers, own), slices.Concat(own, routers)} {
			b, err := (&messaging.Message{MessageAnnotations: all, Properties: &messaging.Properties{To: "p"}, Body: "b"}).Append(nil)
			if err != nil {
				f.Fatal(err)
			}
			seeds = append(seeds, b)
		}
	}
	for _, a := range seeds {
		for _, b := range seeds {
			f.Add(a, b)
		}
	}
	peers := []*Peer{RouterPeer("A", true, nil), RouterPeer("A", false, nil), ClientPeer("A", BelieveNone, AnnotateNone)}
	f.Fuzz(func(t *testing.T, first, b []byte) {
		for _, p := range peers {
			d, alone := arriving(&Receiver{anonymous: true, peer: p}, first), arriving(&Receiver{anonymous: true, peer: p}, b)
			defer d.Content.Discard()
			defer alone.Content.Discard()
			if _, refusal := d.open(p, true, false); refusal != nil {
				continue
			}
			bare, varies, ok := d.alike(b)
			if ok && !d.notes.hasTo {
				d.to, _ = routeIn(b[bare:])
			}
			if !ok || len(d.to) == 0 {
				continue
			}
			if _, refusal := alone.open(p, true, false); refusal != nil || !bytes.Equal(alone.to, d.to) {
				t.Fatalf("goes to %q; alone to %q, %v", d.to, alone.to, refusal)
			}
			d.annotationsVary = varies
			for _, to := range peers {
				got, i := d.annotate(nil, b, to, new(Copy), "")
				want, j := alone.annotate(nil, b, to, new(Copy), "")
				if got, want = append(got, b[i:]...), append(want, b[j:]...); !bytes.Equal(got, want) {
					t.Fatalf("goes out as\n%q, alone as\n%q", got, want)
				}
			}
		}
	})
}
