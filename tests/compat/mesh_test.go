package compat

import (
	"bytes"
	"context"
	"fmt"
	"reflect"
	"testing"

	"github.com/Azure/go-amqp"

	"sluice/tests/harness"
)

// startMesh starts a line of routers: edge, listening interior, connecting interior, edge.
func startMesh(t *testing.T, line ...version) []*harness.Binary {
	t.Helper()
	names := []string{"EA", "A", "B", "EB"}
	mesh := harness.Prepare(t, harness.Plan{
		Nodes:    []harness.Node{{Name: "A", Entities: entities}, {Name: "B"}, {Name: "EA", Edge: true}, {Name: "EB", Edge: true}},
		Trunks:   []harness.Trunk{{From: "B", To: "A"}, {From: "EA", To: "A"}, {From: "EB", To: "B"}},
		Entities: harness.Distribution("fanout", "multicast"),
	})
	routers := make([]*harness.Binary, len(names))
	for _, i := range []int{1, 2, 0, 3} {
		routers[i] = harness.Start(t, mesh.Config(names[i]), harness.Executable(line[i].binary))
	}
	return routers
}

func session(ctx context.Context, t *testing.T, r *harness.Binary) *amqp.Session {
	t.Helper()
	conn, err := amqp.Dial(ctx, r.URL(), nil)
	must(t, err)
	t.Cleanup(func() { _ = conn.Close() })
	s, err := conn.NewSession(ctx, nil)
	must(t, err)
	return s
}

// carry sends count messages, and checks their order, content and outcomes.
// A single message has 1 MiB; routers stream it on a link of its own, where others could overtake it.
func carry(t *testing.T, address string, presettled bool, count int, from, to *harness.Binary) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), harness.Patience)
	defer cancel()
	receiver, err := session(ctx, t, to).NewReceiver(ctx, address, &amqp.ReceiverOptions{Credit: 50})
	must(t, err)
	sender, err := session(ctx, t, from).NewSender(ctx, address, nil)
	must(t, err)
	body := func(i int) []byte {
		if count == 1 {
			return bytes.Repeat([]byte("01234567"), 1<<17)
		}
		return fmt.Append(nil, i)
	}
	receipts := make([]amqp.SendReceipt, count)
	sent := make(chan error, 1)
	go func() {
		var err error
		for i := 0; i < count && err == nil; i++ {
			if presettled {
				err = sender.Send(ctx, amqp.NewMessage(body(i)), &amqp.SendOptions{Settled: true})
			} else {
				receipts[i], err = sender.SendWithReceipt(ctx, amqp.NewMessage(body(i)), nil)
			}
		}
		sent <- err
	}()
	for i := range count {
		m, err := receiver.Receive(ctx, nil)
		if err != nil || !bytes.Equal(m.GetData(), body(i)) {
			t.Fatalf("%s: message %d is missing or damaged: %v", address, i, err)
		}
		if i == count/2 {
			must(t, receiver.RejectMessage(ctx, m, nil))
		} else {
			must(t, receiver.AcceptMessage(ctx, m))
		}
	}
	must(t, <-sent)
	for i := 0; i < count && !presettled; i++ {
		var want amqp.DeliveryState = &amqp.StateAccepted{}
		if i == count/2 {
			want = &amqp.StateRejected{}
		}
		if got, err := receipts[i].Wait(ctx); reflect.TypeOf(got) != reflect.TypeOf(want) {
			t.Fatalf("%s: outcome of message %d is %T (%v), want %T", address, i, got, err, want)
		}
	}
}

// Every connection joins two versions, and each version takes each role.
func TestMixedMesh(t *testing.T) {
	old, current := versions(t)
	for _, line := range [][]version{{old, current, old, current}, {current, old, current, old}} {
		t.Run(line[1].name+" listens", func(t *testing.T) {
			t.Parallel()
			routers := startMesh(t, line...)
			for i, from := range routers {
				for j, to := range routers {
					if i == j {
						continue
					}
					carry(t, fmt.Sprintf("large.%d.%d", i, j), false, 1, from, to)
					const count = 600 // more than two credit windows
					carry(t, fmt.Sprintf("unsettled.%d.%d", i, j), false, count, from, to)
					carry(t, fmt.Sprintf("presettled.%d.%d", i, j), true, count, from, to)
					carry(t, fmt.Sprintf("fanout.%d.%d", i, j), true, count, from, to)
				}
			}
			for _, v := range line[:2] {
				v.run(t, scratch, "stat general --all --timeout 1m --url "+routers[1].URL())
			}
		})
	}
}
