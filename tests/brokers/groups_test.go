package brokers

import (
	"fmt"
	"strconv"
	"testing"

	goamqp "github.com/Azure/go-amqp"
)

// An auto-link feeds a queue with message groups. Its only worker leaves twice with prefetched jobs, and releases some
// others. Each group stays in order, and the broker delivers no job twice.
func TestAutoLinks_MessageGroups(t *testing.T) {
	const jobs, groups = 900, 10
	const section = "address {\n prefix: parcels\n messageGroups: yes\n}\n"
	r := sharedRabbit(t)
	for _, p := range places() {
		t.Run(p.name, func(t *testing.T) {
			queue := unique("/queues/parcels")
			// With this limit, the broker discards a job that comes back to it.
			r.declare(t, queue, map[string]any{"x-queue-type": "quorum", "x-delivery-limit": int32(0)})
			direct := dial(t, r.addr())
			out := direct.sender(queue)
			must(t, out.Send(ctx(t), durable("probe"), nil))
			probe := direct.receiver(queue, -1)
			must(t, probe.ReleaseMessage(ctx(t), direct.fetch(probe)))
			must(t, probe.Close(ctx(t)))
			if len(r.leftovers(t, queue)) > 0 {
				t.Fatal("the broker has kept a released message, so this test would not notice a redelivery")
			}
			for i := range jobs {
				job := durable(strconv.Itoa(i))
				job.Properties = &goamqp.MessageProperties{GroupID: new(fmt.Sprint("parcel-", i%groups))}
				must(t, out.Send(ctx(t), job, nil))
			}
			link := "autoLink {\n address: parcels\n direction: in\n phase: 0\n connection: rabbit\n externalAddress: " + queue + "\n}\n"
			m := p.start(t, r.quietConnector()+section+link, section)

			var done [groups]int
			released := map[int]bool{}
			for range 3 {
				worker := dial(t, m.Addr(p.client))
				in := worker.receiver("parcels", 100)
				for left := jobs / 3; left > 0; {
					job := worker.next(in)
					i, err := strconv.Atoi(string(job.GetData()))
					must(t, err)
					if want := done[i%groups]*groups + i%groups; i != want {
						t.Fatalf("got job %d, but %d is the next of its group", i, want)
					}
					if i%97 == 0 && !released[i] {
						released[i] = true
						must(t, in.ReleaseMessage(ctx(t), job))
						continue
					}
					must(t, in.AcceptMessage(ctx(t), job))
					done[i%groups]++
					left--
				}
				must(t, in.Close(ctx(t)))
				worker.close()
			}
		})
	}
}
