package guarantees

import (
	"fmt"
	"testing"
	"time"

	"sluice/tests/harness/slow"
)

type size struct {
	name  string
	bytes int
}

var (
	small    = size{"small", 100}
	streamed = size{"streamed", 160 << 10} // a few frames above unboundBytes
	huge     = size{"huge", 10 << 20}      // above every window
)

// A cell is one combination of the conditions that a scenario runs under.
type cell struct {
	path       path
	size       size
	presettled bool
	rtt        time.Duration
}

func (c cell) name() string {
	settlement := "unsettled"
	if c.presettled {
		settlement = "presettled"
	}
	return fmt.Sprintf("%s/%s/%s/%dms", c.path.name, c.size.name, settlement, c.rtt.Milliseconds())
}

func cells(sizes ...size) (all []cell) {
	for _, p := range paths {
		for _, s := range sizes {
			for _, presettled := range []bool{false, true} {
				all = append(all, cell{p, s, presettled, 0}, cell{p, s, presettled, 100 * time.Millisecond})
			}
		}
	}
	return all
}

// bySize picks a scenario's parameter. Large messages cost CPU, so there are fewer of them.
func bySize[T any](r *run, forSmall, forLarge T) T {
	if r.size == small {
		return forSmall
	}
	return forLarge
}

var scenarios = []struct {
	name          string
	run           func(*run)
	notApplicable func(cell) string // optional: the reason why a cell makes no sense
}{
	{"Order", order, nil},
	{"CompetingWorkers", competingWorkers, nil},
	{"StoppedWorker", stoppedWorker, nil},
	{"WorkerHoldsMost", workerHoldsMost, func(c cell) string {
		if c.size != small || c.path.broker != nil {
			return "about a sender's count of unsettled messages"
		}
		return ""
	}},
	{"DepartingWorkers", departingWorkers, nil},
	{"LastWorkerLeaves", lastWorkerLeaves, nil},
	{"LocalWorkerLeavesAtOnce", localWorkerLeavesAtOnce, withBroker("the broker is a receiver that never leaves")},
	{"Poll", poll, nil},
	{"FairSendersFastWorker", fairSendersFastWorker, withBroker("the broker's queue absorbs both senders")},
	{"FairSendersSlowWorker", fairSendersSlowWorker, withBroker("the broker's queue absorbs both senders")},
	{"Priority", priority, withBroker("the broker's queue decides the order")},
	{"HalfSentMessage", halfSentMessage, nil},
	{"SendThenClose", sendThenClose, nil},
	{"Replies", replies, withBroker("dynamic addresses do not pass through the broker")},
	{"Multicast", multicast, withBroker("a queue delivers each message to one consumer")},
	{"MulticastNewSender", multicastNewSender, withBroker("a queue delivers each message to one consumer")},
	{"Fallback", fallback, withBroker("the broker is a receiver that never leaves")},
	{"ReceiverRouterShutdown", receiverRouterShutdown, withOneRouter("identical to SenderRouterShutdown")},
	{"SenderRouterShutdown", senderRouterShutdown, nil},
}

func withBroker(reason string) func(cell) string {
	return func(c cell) string {
		if c.path.broker != nil {
			return reason
		}
		return ""
	}
}

func withOneRouter(reason string) func(cell) string {
	return func(c cell) string {
		if len(c.path.routers) == 1 {
			return reason
		}
		return ""
	}
}

// The cells run one at a time, because the harness checks a process-wide count of buffers.
func TestMatrix(t *testing.T) {
	slow.Matrix(t, 13)
	for _, s := range scenarios {
		for _, c := range cells(small, streamed) {
			t.Run(s.name+"/"+c.name(), func(t *testing.T) {
				if s.notApplicable != nil && s.notApplicable(c) != "" {
					t.Skip("not applicable:", s.notApplicable(c))
				}
				execute(t, c, s.run)
			})
		}
	}
	for _, c := range cells(huge) {
		if c.presettled == (c.rtt > 0) { // half of the cells, to save CPU
			t.Run("Handover/"+c.name(), func(t *testing.T) { execute(t, c, handover) })
		}
	}
}
