package links

import (
	"bytes"
	"slices"
	"strings"
	"testing"

	"sluice/amqp"
	"sluice/amqp/encoding"
	"sluice/amqp/messaging"
	"sluice/buffers"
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

func TestRun_ActiveKeyInAnyMessage(t *testing.T) {
	for key, found := range map[amqp.Symbol]func(*Delivery) bool{
		keyDeliveryDelay: (*Delivery).Scheduled, topicAnnotation: (*Delivery).ClaimsTopic,
	} {
		for position := -1; position < 3; position++ {
			p := ClientPeer("A", BelieveNone, AnnotateNone)
			var d *Delivery
			for i := range 3 {
				annotations := encoding.Map{{Key: amqp.Symbol("x-opt-label"), Value: int64(i)}}
				if i == position {
					annotations = append(annotations, encoding.Map{{Key: key, Value: int64(5000)}}...)
				}
				b, err := (&messaging.Message{MessageAnnotations: annotations, Body: "b"}).Append(nil)
				if err != nil {
					t.Fatal(err)
				}
				e := arriving(&Receiver{peer: p}, b)
				defer e.Content.Discard()
				if d == nil {
					d, e.n = e, 1
					if _, refusal := d.open(p, false, false); refusal != nil {
						t.Fatal(refusal)
					}
					continue
				}
				bare, varies, _ := d.alike(b)
				message, _ := e.Content.Whole()
				e.Content.SetWhole(buffers.Slice{})
				d.appendMessage(message, bare, varies)
			}
			if got := found(d); got != (position >= 0) {
				t.Errorf("%s in message %d: found is %v", key, position, got)
			}
		}
	}
}
