package forward

import (
	"slices"
	"time"

	"sluice/links"
)

// A handover keeps the order when a standby takes over. No message leaves the address until those of the previous
// receiver have come back, and until only one router claims to have the next.
type handover struct {
	departed []*Destination // whose messages may still come back
	since    int64          // of the last change of the destinations
	blocks   bool
}

// maxHandover ends that wait, since the previous receiver may be working on a long job.
const maxHandover = int64(5 * time.Second)

func (h *handover) isOver() bool { return !h.blocks && len(h.departed) == 0 }

// handsOver is called under the lock of the address.
func (a *Address) handsOver() bool { return a.workers != nil && a.workers.handover.blocks }

// withholdsLocked reports whether all messages wait for earlier ones: in a handover, or while a job that the single
// active receiver has refused pauses before its next attempt.
func (a *Address) withholdsLocked() bool {
	if !a.SingleActive {
		return false
	}
	paused := func(q *queue) bool { return q.round == links.RoundPaused && q.count > 0 }
	return a.handsOver() || slices.ContainsFunc(a.waits.others, paused)
}

// noteSuccessionLocked is called when s has been added or removed.
func (a *Address) noteSuccessionLocked(s *Destination) {
	movesToTwin := a.Redeliver && a.twin.Load() != nil && len(a.dests.list) == 0 && a.retained.Load() > 0
	if !a.SingleActive && !movesToTwin {
		return
	}
	h := &a.ensureWorkersLocked().handover
	h.departed = slices.DeleteFunc(h.departed, func(o *Destination) bool { return o == s })
	if !a.dests.has(s) {
		h.departed = append(h.departed, s)
	}
	h.since, h.blocks = now(nil), true
	a.wakeLocked(h.since)
}

// reviewHandoverLocked reports whether the messages need not wait any longer.
func (a *Address) reviewHandoverLocked(now int64) (ended bool) {
	h := &a.workers.handover
	h.departed = slices.DeleteFunc(h.departed, (*Destination).Cleared)
	if !h.blocks {
		return false
	}
	claims := 0
	for _, s := range a.dests.list {
		if a.waits.plain.may(s) {
			claims++
		}
	}
	waited := now - h.since
	h.blocks = waited < maxHandover && (len(h.departed) > 0 || claims > 1)
	if h.blocks {
		a.wakeLocked(now + max(waited/4, int64(time.Millisecond)))
	}
	return !h.blocks
}
