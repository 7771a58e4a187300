package mesh

import (
	"slices"
	"time"
)

// linkState is the own link state.
type linkState struct {
	seq       int64 // ls_seq
	peers     []Peer
	neighbors []neighbor
	leaves    bool // others are told of no peers
}

// remoteLinkState is that of another router.
type remoteLinkState struct {
	seq   int64  // ls_seq
	peers []Peer // by id, each once
	told  int64  // highest ls_seq that it has advertised
}

// topologyChanged makes RAs more frequent for a while, to repair what may get lost meanwhile. Whoever made the change tells
// it at once; all others have no news.
func (e *Engine) topologyChanged() {
	e.changedAt = e.now
	e.flux = e.now.Add(2 * e.fluxInterval())
	e.advertiseAt(e.now.Add(e.fluxInterval()))
	if e.mobile.unadvertised {
		e.advertiseAt(e.raPace.from(e.now))
	}
}

// fluxInterval is the time between RAs during a change of the topology.
func (e *Engine) fluxInterval() time.Duration {
	return min(max(e.cfg.RAIntervalFlux, time.Duration(len(e.sorted))*fluxPerRouter), e.cfg.RAInterval)
}

// advertiseAt makes the next RA due at t, or at once if that has passed.
func (e *Engine) advertiseAt(t time.Time) {
	if t.Before(e.now) {
		t = e.now
	}
	earliest(&e.raDue, t)
}

// scheduleTell makes the own link state be told after the usual delay.
func (e *Engine) scheduleTell() {
	earliest(&e.tellDue, e.tellPace.from(e.now.Add(e.cfg.LinkStateDelay)))
}

// mostSpacing is what the time between two tellings grows to while there is news again and again.
func (e *Engine) mostSpacing() time.Duration {
	if len(e.sorted) <= promptRouters {
		return 0
	}
	return time.Duration(len(e.sorted)) * tellPerRouter
}

// tellLinkState sends the own link state to every router that can be reached, nearest first: those on the way know
// about a change before what is for those behind them passes. The RA that follows makes others ask.
func (e *Engine) tellLinkState() {
	e.tellPace.done(e.now, e.late, tellSpacing, e.mostSpacing())
	e.tellDue = time.Time{}
	e.findPaths()
	body := e.ownLSU()
	for _, r := range e.reachableRouters() {
		e.sendTo(r.id, routingEndpoint, body, nil)
	}
	e.advertiseSoon()
	// Behind the others' news of them, so that these can answer what they ask.
	e.introduce()
}

func (e *Engine) ownLSU() *LSU {
	m := &LSU{ID: e.cfg.ID, Instance: e.cfg.Instance, LSSeq: e.self.seq, Peers: e.self.peers}
	if e.self.leaves {
		m.Peers = nil
	}
	if a := &e.mobile; len(a.keys) <= fewAddresses {
		keys, hints := a.list()
		m.Addresses = few(e.cfg.ID, a.seq, keys, hints)
	}
	return m
}

// lsuOf returns what another router has told, for those who do not know it yet; nil if that may not be its last word.
func (e *Engine) lsuOf(r *router) *LSU {
	if !r.reachable || !r.hasLS || !r.mobile.exposed || r.ls.seq < r.ls.told || r.mobile.seq < r.mobile.told || r.instance <= coarseInstance {
		return nil
	}
	m := &LSU{ID: r.id, Instance: r.instance, LSSeq: r.ls.seq, Peers: r.ls.peers}
	if a := &r.mobile; len(a.keys) <= fewAddresses && a.missing == 0 {
		keys := sortedKeys(a.keys)
		hints := make([]int, len(keys))
		for i, key := range keys {
			hints[i] = a.keys[key]
		}
		m.Addresses = few(r.id, a.seq, keys, hints)
	}
	return m
}

// few returns the addresses of a router to be told along with its link state, or nil if they take too much room.
func few(id string, seq int64, keys []string, hints []int) *MAU {
	bytes := 0
	for _, key := range keys {
		bytes += len(key)
	}
	if seq == 0 || bytes > fewBytes {
		return nil
	}
	return &MAU{ID: id, MobileSeq: seq, Absolute: true, Exist: keys, Hints: hints}
}

// advertiseSoon sends an RA because of news that others have got already, or are about to. In a large mesh it waits for more.
func (e *Engine) advertiseSoon() {
	if len(e.sorted) <= promptRouters {
		e.advertise()
	} else {
		e.advertiseAt(e.raPace.from(e.now.Add(greetDelay)))
	}
}

// advertise sends an RA to all.
func (e *Engine) advertise() {
	e.raPace.done(e.now, e.late, greetDelay, e.mostSpacing())
	e.raDue, e.mobile.unadvertised = e.now.Add(e.cfg.RAInterval), false
	if e.now.Before(e.flux) {
		e.raDue = e.now.Add(e.fluxInterval())
	}
	e.flood(NewMessage(e.cfg.ID, allAddress, e.ownRA()), nil)
}

func (e *Engine) ownRA() *RA {
	return &RA{ID: e.cfg.ID, Instance: e.cfg.Instance, LSSeq: e.self.seq, MobileSeq: e.mobile.seq, large: e.cfg.MaxAddresses > smallAddresses}
}

// coarseInstance is above any start time in whole seconds, as Qpid Dispatch tells it.
const coarseInstance = 1 << 36

// ra takes an RA of r.
func (e *Engine) ra(r *router, m *RA) {
	if !e.admit(r, m.Instance, false) {
		return
	}
	e.heard(r)
	if r.size = sizeSmall; m.large {
		r.size = sizeLarge
	}
	if m.LSSeq < max(r.ls.seq, r.ls.told) || m.MobileSeq < max(r.mobile.seq, r.mobile.told) {
		// Either an old RA that is late, or a router that counts anew without saying so. Only the latter goes on, and
		// only a router can do it that may begin two lives within the unit of its instance.
		if r.instance > coarseInstance {
			return
		}
		if r.back.IsZero() {
			r.back = e.now
		}
		if e.now.Before(r.back.Add(e.cfg.LateCopy)) {
			return
		}
		e.restart(r, r.instance)
	}
	r.back = time.Time{}
	if !r.hasLS || m.LSSeq > r.ls.seq {
		if m.LSSeq > r.ls.told || !r.lsr.want {
			e.askAt(&r.lsr, e.patience(r.hasLS))
		}
		r.ls.told = m.LSSeq
	}
	if m.MobileSeq > r.mobile.seq {
		e.expect(r, m.MobileSeq)
		return
	}
	r.mar.want = false
	e.current(r)
}

// lsu takes an LSU of r.
func (e *Engine) lsu(r *router, m *LSU, from uint64) {
	if !e.admit(r, m.Instance, false) {
		return
	}
	e.heard(r)
	if len(m.Peers) > e.cfg.MaxPeers {
		e.notice(NoticeLimit, r.id, from, "the list of neighbours of router %q is ignored: it has %d neighbours, but the limit is %d", r.id, len(m.Peers), e.cfg.MaxPeers)
		return
	}
	if e.edges-len(r.ls.peers)+len(m.Peers) > e.cfg.MaxLinks {
		e.notice(NoticeLimit, r.id, from, "the list of neighbours of router %q is ignored: with it, all lists together would have more than %d neighbours", r.id, e.cfg.MaxLinks)
		return
	}
	if m.LSSeq >= r.ls.told {
		r.lsr.want = false
	}
	if m.Addresses != nil {
		e.mau(r, m.Addresses, from)
	}
	if r.hasLS && m.LSSeq <= r.ls.seq {
		return
	}
	peers := slices.Clone(m.Peers)
	slices.SortStableFunc(peers, func(a, b Peer) int { return compareIDs(a.ID, b.ID) })
	peers = slices.CompactFunc(peers, func(a, b Peer) bool { return a.ID == b.ID })
	for i := range peers {
		peers[i].Cost = max(peers[i].Cost, 1)
		e.know(peers[i].ID, from)
	}
	changed := !r.hasLS || !slices.Equal(peers, r.ls.peers)
	e.edges += len(peers) - len(r.ls.peers)
	r.hasLS, r.ls.seq, r.ls.peers = true, m.LSSeq, peers
	if changed {
		e.pathsDirty = true
		e.topologyChanged()
	}
}

// lsr answers an LSR that came on l.
func (e *Engine) lsr(r *router, l *link) {
	e.heard(r)
	e.sendTo(r.id, routingEndpoint, e.ownLSU(), l)
}
