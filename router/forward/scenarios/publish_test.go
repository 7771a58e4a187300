package scenarios

import (
	"fmt"
	"testing"

	. "sluice/amqp/amqptest"
	"sluice/amqp/encoding"
	"sluice/amqp/frames"
	"sluice/amqp/messaging"
	"sluice/router/address"
	"sluice/router/address/subscription"
	"sluice/router/forward"
	"sluice/router/forward/table"
	"sluice/router/peer/admission"
)

// newTopicRouter returns a router at which every address is a topic.
func newTopicRouter() *admission.Router {
	multicast := newRouter(forward.Multicast).Treatment
	treatment := func(a address.Address) forward.Treatment {
		t := multicast(a)
		spec, hidden := subscription.Parse(a.Text)
		if t.Topic = !hidden; spec.Share != "" {
			t.Distribution = forward.Balanced
		}
		return t
	}
	return &admission.Router{Identity: address.Identity{ID: "r"}, Treatment: treatment, Table: table.New(treatment)}
}

// subscribeByID opens a receiver that selects one id; of its own shared subscription, or of the topic.
func subscribeByID(tb testing.TB, rt *admission.Router, shared bool, id int) (*end, *frames.Attach) {
	attach, credit := selecting(tb, fmt.Sprintf("id = 'd%d'", id)), Flow(0, 0, 1<<30)
	if credit.IncomingWindow = 1 << 30; shared {
		attach.Source.Address = fmt.Sprintf("$share/s%d/q", id)
	}
	return open(tb, rt, attach, credit), attach
}

// BenchmarkEqualitySelectors is a pre-settled message to a topic, which one subscription wants or none.
func BenchmarkEqualitySelectors(b *testing.B) {
	for _, shared := range []bool{false, true} {
		for _, id := range []string{"d0", "none"} {
			for _, n := range []int{10, 2000} {
				b.Run(fmt.Sprintf("shared=%v/id=%s/selectors=%d", shared, id, n), func(b *testing.B) {
					rt := newTopicRouter()
					first, _ := subscribeByID(b, rt, shared, 0)
					for i := 1; i < n; i++ {
						subscribeByID(b, rt, shared, i)
					}
					m := messaging.Message{ApplicationProperties: encoding.Map{{Key: "id", Value: id}}, Body: make([]byte, body)}
					s := &star{tb: b, settled: true, from: open(b, rt, Sending("out", 0, "q"))}
					s.transfer = frames.Transfer{HasDeliveryID: true, DeliveryTag: s.tag[:], HasDeliveryTag: true, Settled: true, HasSettled: true}
					var err error
					if s.payload, err = m.Append(nil); err != nil {
						b.Fatal(err)
					}
					before := first.sent
					b.ReportAllocs()
					for b.Loop() {
						s.carry(batch)
						first.move()
					}
					b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(s.id), "ns/message")
					if got := first.sent-before >= int(s.id)*body; got != (id == "d0") {
						b.Fatalf("the first subscription got the messages: %v", got)
					}
				})
			}
		}
	}
}

// BenchmarkResubscribeShared is the end and the beginning of one of a topic's shared subscriptions.
func BenchmarkResubscribeShared(b *testing.B) {
	for _, n := range []int{10, 2000, 20_000} {
		b.Run(fmt.Sprint(n), func(b *testing.B) {
			rt := newTopicRouter()
			ends, again := make([]*end, n), make([][]byte, n)
			for i := range ends {
				var attach *frames.Attach
				ends[i], attach = subscribeByID(b, rt, true, i)
				again[i] = Wire(Detach(0, true), attach)
			}
			b.ReportAllocs()
			for i := 0; b.Loop(); i++ {
				ends[i%n].write(again[i%n])
			}
			if got := rt.Table.Topics.Subscriptions(); got != n {
				b.Fatalf("%d subscriptions", got)
			}
		})
	}
}
