package guarantees

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"sluice/amqp/messaging"
	"sluice/tests/harness/bubble"
)

// artemisCell has a broker that checks its drains. Its messages are of that size.
func artemisCell(p path, bytes int) cell {
	p.artemis = true
	p.configure = func(o *bubble.Options) { o.Limits.SessionBytes, o.Limits.LinkBytes = 512<<10, 256<<10 }
	return cell{path: p, size: size{bytes: bytes}}
}

// brokerQueue is the link on which the broker sends.
func (r *run) brokerQueue() *link {
	c := r.conns[slices.IndexFunc(r.conns, func(c *conn) bool { return c.name == brokerID })]
	return c.links[slices.IndexFunc(c.links, func(l *link) bool { return l.sending && l.open() })]
}

// The last receiver has left, so the message is released: a large one before its last transfer has come.
func TestMessageDuringADrainGoesBackAfterIt(t *testing.T) {
	for _, bytes := range []int{100, 40_000, 300 << 10} {
		t.Run(fmt.Sprint(bytes), func(t *testing.T) {
			executeWithoutLedger(t, artemisCell(paths[5], bytes), func(r *run) {
				w := r.worker(site{router: r.routers[1]}, jobs, 10, 0)
				r.sleep(propagation)
				queue := r.brokerQueue()
				next := queue.next
				queue.next = func() *message {
					if !w.conn.closing || !queue.drain {
						return nil
					}
					return next()
				}
				r.fillQueue(1)
				w.close()
				if r.sleep(10 * time.Second); r.requeued != 1 || !r.messages[0].stored {
					r.Errorf("the message went back %d times, want once; it is at the broker: %v; %s", r.requeued, r.messages[0].stored, r.status())
				}
			})
		})
	}
}

func TestDrainDoesNotOvertakeARelease(t *testing.T) {
	executeWithoutLedger(t, artemisCell(paths[6], 100), func(r *run) {
		r.fillQueue(1)
		w := r.worker(r.far, jobs, 0, 0)
		r.await(timeout, "the attach", w.open)
		w.become(stopped)
		w.grant(1, false)
		r.awaitReceived(timeout, 1, w)
		w.answer(w.pending[0], messaging.Released)
		if w.poll(2) != 1 { // in the same write
			r.Error("the drain has missed the released message")
		}
	})
}
