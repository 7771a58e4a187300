package tap

import (
	"cmp"
	"context"
	"slices"

	"sluice/amqp"
	"sluice/amqp/clock"
	"sluice/router/address"
	"sluice/router/address/subscription"
	"sluice/router/peer/find"
)

// A search asks its neighbours once, and ends when all have answered or have been silent for answerTimeout. Each router then names
// the routers that it knows and that have not answered, so a missing finding is never a guess.

// A search is the state of a tap whose request has a message-id. Only the goroutine of the tap uses it.
type search struct {
	*tap
	phase searchPhase

	outcome    chan outcome // one slot
	isScanning bool         // the outcome has yet to come
	shortfall  string       // why findings are missing; empty if none is

	found []find.Finding // not sent yet; they count in tap.held
}

type searchPhase uint8

const (
	notBegun searchPhase = iota
	awaitingAnswers
	answered // only the last records remain to be sent
	over
)

// An outcome is the result of this router's own search.
type outcome struct {
	found []find.Finding
	err   error
}

// step is tap.step for a search.
func (s *search) step(ctx context.Context, heartbeat bool) *amqp.Error {
	now := clock.Now()
	s.branches.receive(now)
	if refusal := s.authorize(); refusal != nil || s.phase == over {
		return refusal
	}
	if s.phase == notBegun {
		s.begin(ctx, now)
	}
	s.takeOutcome()
	if s.phase == awaitingAnswers && !s.awaitsBranches(now) && !s.isScanning {
		s.phase, s.changed = answered, true
	}
	s.sendFindings()
	s.sendStatuses(now)
	switch {
	case s.phase == answered && len(s.found) == 0 && !s.changed && s.send(&record{Done: true}):
		s.phase = over
	case heartbeat && s.out.Queued() == 0:
		s.send(&record{})
	}
	s.memory.charge(s.held + s.out.Queued())
	return nil
}

func (s *search) begin(ctx context.Context, now int64) {
	s.phase = awaitingAnswers
	s.branches.grow(now)
	if s.own.State != tapped {
		return
	}
	s.isScanning = s.Start(func(context.Context) {
		found, err := s.Finder.Search(ctx, s.Find)
		s.outcome <- outcome{found, err}
	})
	if !s.isScanning {
		s.shortfall = errShutdown.Description
	}
}

// takeOutcome keeps those findings of this router that the callers at other routers may see.
func (s *search) takeOutcome() {
	select {
	case o := <-s.outcome:
		s.isScanning, s.changed = false, true
		if o.err != nil {
			s.shortfall = o.err.Error()
		}
		for _, f := range o.found {
			if source, ok := sourceOf(&f); ok && s.authorizeRemote(s.remote, source) == nil {
				s.keep(f)
			}
		}
	default:
	}
}

// sourceOf returns the address or pattern that a user must be allowed to tap in order to see f. It returns false if nobody may.
func sourceOf(f *find.Finding) (source string, ok bool) {
	source = f.Source()
	ok = source != "" && tappable(address.Parse(source, address.Identity{}))
	if subscription.IsPattern(source) && (&subscription.Spec{Address: source}).Validate() != nil {
		source = "#" // an ordinary address that only looks like a pattern
	}
	return source, ok
}

// relay keeps a finding of a later router. The argument may be nil.
func (s *search) relay(f *find.Finding) {
	if f != nil && s.phase == awaitingAnswers {
		s.keep(f.Clipped())
	}
}

func (s *search) keep(f find.Finding) {
	if s.hold(overhead + f.Bytes()) {
		s.found = append(s.found, f)
	} else {
		s.shortfall, s.changed = "it has no memory for all findings", true
	}
}

// sendFindings sends the findings that the peer may see, as far as its link has room.
func (s *search) sendFindings() {
	sent := 0
	for _, f := range s.found {
		if s.peer.Kind == Client {
			f.Text = f.Describe()
		}
		if s.peerMaySee(&f) {
			if s.out.Queued() > maxQueued-maxRecord || !s.send(&record{Found: &f}) {
				break
			}
			s.shown++
		}
		s.held -= overhead + f.Bytes()
		sent++
	}
	s.found = slices.Delete(s.found, 0, sent)
}

// peerMaySee applies the rights of a client or an edge router to all findings, because other routers may have no policy.
func (s *search) peerMaySee(f *find.Finding) bool {
	source, ok := sourceOf(f)
	if ok && s.peer.Kind != Interior {
		do(s.conn, func() { ok = permit(s.peer.Principal(), source, s.HasPolicy()) == nil })
	}
	return ok
}

// awaitsBranches reports whether a neighbour is still searching. It gives up those that have fallen silent.
func (s *search) awaitsBranches(now int64) (awaits bool) {
	for _, b := range s.branches.all {
		switch {
		case b.link == nil, b.isDone:
		case now-cmp.Or(b.heard, b.asked) < int64(answerTimeout):
			awaits = true
		default:
			b.detach()
			s.changed = true
			b.giveUp("it does not answer")
		}
	}
	return awaits
}

// giveUp records that the neighbour has not finished, and so neither have the routers behind it that were still searching.
func (b *branch) giveUp(reason string) {
	for id, st := range b.statuses {
		if st.State == searching {
			b.note(status{Router: id, State: unreachable, Reason: "router " + brief(b.id) + ", which leads to it, does not answer"})
		}
	}
	b.note(status{Router: b.id, State: unreachable, Reason: reason})
}

// completeStatuses sets the status of this router. Once all answers are in, it adds the routers that should have answered.
func (s *search) completeStatuses(all map[string]status) {
	own := s.own
	switch {
	case own.State != tapped:
	case s.phase < answered: // findings of later routers may still be dropped here
		own.State = searching
	case s.shortfall != "":
		own.State, own.Reason = incomplete, s.shortfall
	default:
		own.State = searched
	}
	own.CutOff = s.peer.Kind == Client && s.CutOff()
	all[own.Router] = own
	if s.phase < answered {
		return
	}
	miss := func(id, reason string) {
		if _, known := all[id]; !known && !slices.Contains(s.Path, id) {
			all[id] = status{Router: id, State: unreachable, Reason: reason}
		}
	}
	for _, id := range s.Absent() {
		miss(id, "it is offline")
	}
	for _, b := range s.branches.all {
		if !b.isDuplicate {
			miss(b.id, "its connection was not usable")
		}
	}
	if s.peer.Kind != Interior {
		for _, id := range s.Routers() {
			miss(id, "no router that passes searches on is connected to it")
		}
	}
}
