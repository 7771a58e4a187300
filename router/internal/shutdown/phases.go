package shutdown

import (
	"time"

	"github.com/rs/zerolog"

	"sluice/amqp"
	"sluice/amqp/clock"
	"sluice/amqp/transport"
	"sluice/links"
	"sluice/router/control/config"
	"sluice/router/control/live"
	"sluice/router/forward"
)

const (
	// pollInterval is the minimum time between two polls of the messages in flight.
	pollInterval = 5 * time.Millisecond
	// minPolls is how many polls fit into the rest of a phase, at least, when the queues ask for a longer pause.
	minPolls = 8
)

// A Router holds the state, settings and callbacks of the router that Run shuts down.
type Router struct {
	State   *live.State
	Timeout time.Duration
	Log     *zerolog.Logger
	// Edge says that this is an edge router.
	Edge bool
	// Neighbours returns the ways to the interior routers that this router can send to now.
	Neighbours func() []*links.Way
	// Isolate ends the connectors and listeners by which the router gets new neighbours. It is nil if there are none.
	Isolate func()
}

// A shutdown is the state of a shutdown in progress.
type shutdown struct {
	Router
	times     timetable
	signalled int64 // times.began, as a value of clock.Now
	jobs      *rescue

	paused     time.Duration // the result of pause after the latest poll
	unattended bool          // only connections to interior routers are left, so no peer waits to be disconnected

	parted map[uint64]bool      // the connections that have been ended, by ID
	busyAt map[uint64]time.Time // by connection ID, when it last had messages in flight
	fed    map[uint64]lastDelivery
	// detachedAt is when cutOff has detached each sender.
	detachedAt map[links.Link]time.Time
	// undeliveredAt is when messages were last found waiting, with only other interior routers connected.
	undeliveredAt time.Time
	// announced holds, by key, the subscriptions that are not hidden yet. Their messages keep no connection to an edge router open.
	announced map[string]*forward.Address
	// stalled says that some receiving connection is kept open only for messages that other senders may still send, although
	// it is no longer being served: its own senders have been stopped, or it has had no message for settlingSettled.
	stalled bool
}

// Error returns the error with which a router that shuts down ends a connection or a link.
func Error(condition amqp.Condition) *amqp.Error {
	return amqp.Errorf(condition, "the router is shutting down")
}

// Run ends all connections of the router. The caller has closed the listeners for clients.
// It returns the number of jobs that are lost or may be, each of which it has logged as an error.
func Run(r Router) (lostJobs int) {
	s := &shutdown{
		Router:     r,
		times:      newTimetable(time.Now(), r.Timeout, r.State.Network != nil),
		signalled:  clock.Now(),
		parted:     make(map[uint64]bool),
		busyAt:     make(map[uint64]time.Time),
		fed:        make(map[uint64]lastDelivery),
		detachedAt: make(map[links.Link]time.Time),
		announced:  make(map[string]*forward.Address),
	}
	s.jobs = newRescue(r.State, s.times, r.Edge)
	s.drain()
	s.withdraw()
	s.handOver()
	lostJobs = s.report()
	s.disconnect()
	return lostJobs
}

func (s *shutdown) drain() {
	table := s.State.Shared.Table
	table.Configure((*forward.ActiveSet).Stop)
	hasJobs := false
	table.All(func(a *forward.Address) {
		if a.Control().FeedsSubscriber(s.Edge) {
			a.Control().StopAnnounced()
			s.announced[a.Key] = a
		} else {
			a.Control().Stop()
		}
		hasJobs = hasJobs || a.Control().UnfinishedJobs().Any
	})
	if !hasJobs && !s.withholds() && !s.Edge { // an interior router should not attract routes now, unless its messages may need a new neighbour
		s.isolate()
	}
	s.until(s.times.drain, func() bool {
		s.jobs.setNeighbours(s.Neighbours())
		s.limitWithholding()
		return s.partFinished()
	})
	s.hideSubscriptions(nil)
	s.isolate()
}

func (s *shutdown) isolate() {
	if s.Isolate != nil {
		s.Isolate()
		s.Isolate = nil
	}
}

func (s *shutdown) withdraw() {
	if s.State.Network == nil {
		return
	}
	s.State.Network.Withdraw()
	began := time.Now()
	s.until(s.times.withdraw, func() bool {
		s.jobs.setNeighbours(s.Neighbours())
		s.jobs.step(false) // the line must not be idle
		if time.Since(began) < settling {
			return len(s.State.All()) == 0
		}
		for _, c := range s.State.All() {
			if !s.look(c).idle() {
				return false
			}
		}
		return true
	})
}

func (s *shutdown) handOver() {
	s.jobs.setNeighbours(s.Neighbours())
	if len(s.jobs.neighbours) == 0 || !s.jobs.step(false) {
		return
	}
	senders := s.jobs.beginFinal()
	for _, c := range s.State.All() {
		waits := false
		c.Driver.Do(func(tc *transport.Conn) { waits = senders[tc] })
		if c.Role == config.RoleNormal && (waits || s.look(c).receives()) {
			s.part(c)
		}
	}
	began := time.Now()
	busyAt := began // the jobs of a connection return only when it has ended
	s.until(s.times.handOver, func() bool {
		s.jobs.setNeighbours(s.Neighbours())
		if time.Since(began) >= s.times.finalPatience() {
			s.jobs.requeueStuck()
		}
		s.jobs.step(false)
		unanswered := s.jobs.leaveJobs(everyQueue)
		if unanswered || s.jobs.hasJobsToOffer() {
			busyAt = time.Now()
		}
		return time.Since(busyAt) >= settling/4
	})
}

// disconnect ends all remaining connections. The connections on which the peer receives end first, unless their role is
// inter-router, so that their unsettled messages get an outcome that can still be sent to the other peers.
func (s *shutdown) disconnect() {
	for _, c := range s.State.All() {
		if c.Role != config.RoleInterRouter && s.look(c).receives() {
			s.part(c)
		}
	}
	for _, c := range s.State.All() {
		s.part(c)
	}
	s.until(s.times.disconnect, func() bool { return len(s.State.All()) == 0 })
	for _, c := range s.State.All() {
		c.Driver.Abort()
	}
}

// until calls step until it returns true or the time end is reached. It sleeps at least as long as each call took, so that
// polling leaves half of the time to the connections that it waits for.
func (s *shutdown) until(end time.Time, step func() bool) {
	for {
		start := time.Now()
		if step() || !time.Now().Before(end) {
			return
		}
		s.paused = s.pause(time.Until(end))
		time.Sleep(max(pollInterval, time.Since(start), s.paused))
	}
}

// pause returns for how long nothing needs a poll, given the time that is left in the phase.
func (s *shutdown) pause(left time.Duration) time.Duration {
	pause := s.jobs.pause
	if s.unattended {
		pause *= 2
	}
	return min(pause, left/minPolls)
}
