package edge

import (
	"cmp"
	"slices"
	"time"

	"sluice/router/peer/uplink"
)

// Proxies that the interior router has refused because of a limit ("no room") wait in one queue. A few of them are retried
// at intervals, and each success lets two more retry. So they cost almost nothing while the limit is reached, and all are
// attached again soon after there is room.

const (
	// probeSize is how many of the oldest proxies are retried in one probe. As many again are chosen by the lowest weight
	// (lightest).
	probeSize = 4
	// The interval between probes doubles while none succeeds.
	minProbeInterval = time.Second
	maxProbeInterval = 8 * time.Second
)

// A roomState says whether a proxy waits for room.
//
//	                   needsNone   waitsForRoom   triesForRoom
//	refused, no room   waits       –              waits
//	its turn           –           tries          –
//	any other answer   –           –              needsNone
//	not wanted         –           needsNone      needsNone
type roomState uint8

const (
	needsNone roomState = iota
	waitsForRoom
	triesForRoom
)

// noRoom is the Lost event for a proxy that the interior router has refused because of a limit.
type noRoom struct{ Lost }

// waitingProxies holds the proxies of the active uplink that wait for room.
type waitingProxies struct {
	queue    []uplink.Proxy // oldest first; may contain proxies that no longer wait
	count    int            // the number of proxies in waitsForRoom or triesForRoom
	probeAt  time.Time      // when the next probe is due; zero while count is zero
	interval time.Duration
}

func (e *Engine) setRoom(s *state, d uplink.Direction, to roomState) {
	w := &e.waiting
	was := s.room[d] != needsNone
	set(&was, to != needsNone, &w.count)
	s.room[d] = to
	if w.count == 0 {
		*w = waitingProxies{}
	}
}

// awaitRoom queues a proxy that has been refused.
func (e *Engine) awaitRoom(p uplink.Proxy, s *state) {
	w := &e.waiting
	e.setRoom(s, p.Direction, waitsForRoom)
	w.queue = append(w.queue, p)
	if w.probeAt.IsZero() {
		w.interval, w.probeAt = minProbeInterval, e.now.Add(minProbeInterval)
	}
	e.queue(p.Key, s) // it may not be wanted any more
}

// foundRoom notes that a proxy has been attached.
func (e *Engine) foundRoom(s *state, d uplink.Direction) {
	if s.room[d] != needsNone {
		e.waiting.interval = minProbeInterval
		e.setRoom(s, d, needsNone)
		e.retryOldest(2)
	}
}

func (e *Engine) waits(p uplink.Proxy) bool {
	s := e.addresses[p.Key]
	return s != nil && s.room[p.Direction] == waitsForRoom
}

// retry schedules another attach of p if it is waiting for room, and reports whether it was.
func (e *Engine) retry(p uplink.Proxy) bool {
	if !e.waits(p) {
		return false
	}
	s := e.addresses[p.Key]
	e.setRoom(s, p.Direction, triesForRoom)
	e.queue(p.Key, s)
	return true
}

func (e *Engine) retryOldest(n int) {
	for w := &e.waiting; n > 0 && len(w.queue) > 0; w.queue = w.queue[1:] {
		if e.retry(w.queue[0]) {
			n--
		}
	}
}

// probe retries a few waiting proxies if a probe is due. Besides the oldest, it retries the lightest, because the interior
// router may have room only for clients that use little of its quotas.
func (e *Engine) probe() {
	w := &e.waiting
	if w.probeAt.IsZero() || e.now.Before(w.probeAt) {
		return
	}
	w.interval = min(2*w.interval, maxProbeInterval)
	w.probeAt = e.now.Add(w.interval)
	e.retryOldest(probeSize)
	for _, p := range e.lightest() {
		e.retry(p.Proxy)
	}
	seen := make(map[uplink.Proxy]bool, len(w.queue)) // a proxy that was dropped and wanted again is queued twice
	w.queue = slices.DeleteFunc(w.queue, func(p uplink.Proxy) bool {
		stale := seen[p] || !e.waits(p)
		seen[p] = true
		return stale
	})
}

type weightedProxy struct {
	uplink.Proxy
	weight int64
}

// lightest returns up to probeSize waiting proxies with the lowest weight, which is the memory quota held by the
// client that holds the least among a proxy's clients.
func (e *Engine) lightest() (list []weightedProxy) {
	for _, p := range e.waiting.queue {
		if e.weight != nil && e.waits(p) {
			list = append(list, weightedProxy{p, e.weight(p)})
			slices.SortStableFunc(list, func(a, b weightedProxy) int { return cmp.Compare(a.weight, b.weight) })
			list = list[:min(len(list), probeSize)]
		}
	}
	return list
}
