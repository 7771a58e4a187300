package mesh

import (
	"container/list"
	"fmt"
	"time"

	"sluice/router/control/mesh/omitted"
)

// Keys beyond a limit are left out only until there is room. Local keys wait in a queue. Remote keys are only counted, since
// the limits exist to bound their memory, and the router that has them is later asked for its whole list again.

const (
	// maxSkipped is how many keys one pass over a queue may skip because they are too long for the remaining bytes.
	maxSkipped = 1024

	// refetchTimeout is the least time between two requests for one router's list. It doubles while there is no answer.
	refetchTimeout = time.Second

	// refetchPause, multiplied by the number of keys in a requested list, is the pause before the next request to any
	// router. It bounds the traffic while addresses come and go at the limit.
	refetchPause = 20 * time.Microsecond
)

// A keyQueue holds keys in order of arrival. The zero value is empty.
type keyQueue struct {
	order list.List // of LocalAdd
	byKey map[string]*list.Element
}

func (q *keyQueue) len() int { return len(q.byKey) }

func (q *keyQueue) push(add LocalAdd) {
	if q.byKey == nil {
		q.byKey = map[string]*list.Element{}
	}
	q.byKey[add.Key] = q.order.PushBack(add)
}

// update replaces the treatment of a key, which keeps its place, and reports whether the key is queued.
func (q *keyQueue) update(add LocalAdd) bool {
	element := q.byKey[add.Key]
	if element != nil {
		element.Value = add
	}
	return element != nil
}

func (q *keyQueue) remove(key string) {
	if element := q.byKey[key]; element != nil {
		q.order.Remove(element)
		delete(q.byKey, key)
		if q.len() == 0 {
			q.byKey = nil // a map never shrinks
		}
	}
}

// waitingKeys are the local keys for which there is no room.
type waitingKeys struct {
	addresses keyQueue
	summaries keyQueue // keys with TreatmentFlood, which no address has; they only save traffic, so they come last
	limit     string   // the limit that most recently kept a key out
}

func (w *waitingKeys) any() bool { return w.addresses.len()+w.summaries.len() > 0 }

func (w *waitingKeys) push(add LocalAdd) {
	if add.Treatment == TreatmentFlood {
		w.summaries.push(add)
	} else {
		w.addresses.push(add)
	}
}

func (w *waitingKeys) update(add LocalAdd) bool {
	return w.addresses.update(add) || w.summaries.update(add)
}

func (w *waitingKeys) remove(key string) {
	w.addresses.remove(key)
	w.summaries.remove(key)
}

// localFull reports whether this router has as many keys as it may, once the pending changes are announced.
func (e *Engine) localFull() bool {
	a := &e.mobile
	return len(a.keys)+len(a.add)-len(a.del) >= e.cfg.MaxAddresses
}

func (e *Engine) localFits(key string) bool {
	return !e.localFull() && e.mobile.bytes+encodedKey(key) <= e.cfg.MaxMessage-envelopeSize
}

// localLimit names the limit that keeps a local key out.
func (e *Engine) localLimit() string {
	if e.localFull() {
		return fmt.Sprintf("%d addresses", e.cfg.MaxAddresses)
	}
	return fmt.Sprintf("%d bytes of addresses", e.cfg.MaxMessage-envelopeSize)
}

// admitWaiting schedules the announcement of the waiting keys that fit, oldest first. No removal may be pending.
func (e *Engine) admitWaiting() {
	w := &e.mobile.waiting
	for _, q := range []*keyQueue{&w.addresses, &w.summaries} {
		for next, skipped := q.order.Front(), 0; next != nil && skipped < maxSkipped && !e.localFull(); {
			add := next.Value.(LocalAdd)
			next = next.Next()
			if !e.localFits(add.Key) {
				skipped++
				continue
			}
			q.remove(add.Key)
			e.scheduleAdd(add)
		}
	}
}

// remoteLimit names the limit that keeps a key of r out.
func (e *Engine) remoteLimit(r *router) string {
	if len(r.mobile.keys) >= e.cfg.MaxAddresses {
		return fmt.Sprintf("%d addresses of one router", e.cfg.MaxAddresses)
	}
	return fmt.Sprintf("%d addresses of all other routers", e.cfg.MaxKeys)
}

func (e *Engine) hasRoom(r *router) bool {
	a := &r.mobile
	return len(a.keys) < e.cfg.MaxAddresses && e.fitsTotal(r) && (e.budget == nil || a.wanted || e.budget.HasRoom(r.id, a.missing))
}

// refetchDue returns when to ask r for the keys that were left out; zero if there are none, or no room for them.
func (e *Engine) refetchDue(r *router) time.Time {
	a := &r.mobile
	if a.missing == 0 || !r.reachable || !e.hasRoom(r) {
		return time.Time{}
	}
	if a.refetch.due.After(e.refetchAt) {
		return a.refetch.due
	}
	return e.refetchAt
}

// refetchMissing asks one router whose list is incomplete here for its whole list. Such routers are asked in turn.
func (e *Engine) refetchMissing() {
	var next *router
	for _, r := range e.sorted {
		if due(e.refetchDue(r), e.now) && (next == nil || r.mobile.refetch.sent.Before(next.mobile.refetch.sent)) {
			next = r
		}
	}
	if next == nil {
		return
	}
	a := &next.mobile
	a.refetch.asked(e.now, max(refetchTimeout, e.answerTime()), 0)
	e.refetchAt = e.now.Add(time.Duration(min(len(a.keys)+a.missing, e.cfg.MaxAddresses)) * refetchPause)
	e.sendTo(next.id, mobileEndpoint, &MAR{ID: e.cfg.ID, HaveSeq: 0}, nil)
}

// Omitted returns the keys that are left out until there is room for them; nil if there are none.
func (e *Engine) Omitted() (groups []omitted.Group) {
	w := &e.mobile.waiting
	if n := w.addresses.len(); n > 0 {
		oldest := w.addresses.order.Front().Value.(LocalAdd)
		groups = append(groups, omitted.Group{Kind: omitted.LocalAddresses, Count: n, Limit: w.limit, Oldest: oldest.Key})
	}
	if n := w.summaries.len(); n > 0 {
		groups = append(groups, omitted.Group{Kind: omitted.LocalSummaries, Count: n, Limit: w.limit})
	}
	for _, r := range e.sorted {
		if a := &r.mobile; a.missing > 0 && r.reachable {
			groups = append(groups, omitted.Group{Kind: omitted.RemoteAddresses, Count: a.missing, Limit: a.limit, Memory: a.noMemory, Router: r.id})
		}
	}
	return groups
}
