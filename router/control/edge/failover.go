package edge

import (
	"cmp"
	"slices"
	"time"

	"sluice/amqp"
	"sluice/amqp/transport"
	"sluice/router/peer/uplink"
)

// A silent uplink is given up only for a standby that is known to work. Otherwise it stays until its idle timeout, and
// messages wait.
//
// Uplinks often share a line. When that line has dropped packets, each TCP connection resumes at its own next retransmission,
// and the intervals between retransmissions double. After a stall, a healthy uplink may therefore stay silent for as long
// again as the stall has lasted. A standby that answers a probe late reveals such a stall, and the active uplink then gets
// that time. A standby that answers promptly shows that the line works, and takes over after maxSilence.

const (
	defaultMaxSilence = 3 * time.Second

	// lateAnswer is how much longer than two round trips an answer must take to count as retransmitted. TCP waits for a round
	// trip and at least 200 ms before it retransmits.
	lateAnswer = 150 * time.Millisecond
	// resumeMargin, with two round trips, covers the first retransmission timeout of the active uplink and its answer.
	resumeMargin = 500 * time.Millisecond
)

// A suspicion lasts from when the active uplink is probed for its silence until it answers that probe. Other incoming bytes do
// not end it, because the two directions of a connection resume separately.
type suspicion struct {
	uplink      uint64 // 0 if no uplink is suspected
	stage       suspicionStage
	silentSince time.Time // the last read before the suspicion; a stall cannot have begun earlier
	began       time.Time // when the first probes were sent
	probedAt    time.Time // when the latest probes were sent
	dueAt       time.Time // from when their answers are timed; before probedAt if there was no standby to probe in time
	keepUntil   time.Time // the uplink is not given up before this time
}

// A suspicionStage says how far the standbys have been tested. They are probed twice, because a stall may begin just after a
// standby has answered the first probe.
type suspicionStage uint8

const (
	probing    suspicionStage = iota // no standby has answered the first probe
	answered                         // one has; the second probe is sent shortly before the failover
	confirming                       // no standby has answered the second probe
	confirmed                        // one has, and takes over when the time is up
)

// SetFailover sets how often the active uplink is tested while there is a standby, and after how
// much silence the standby takes over. Zero means the default. It must be called before Run.
func (a *Agent) SetFailover(interval, maxSilence time.Duration) {
	a.maxSilence = cmp.Or(maxSilence, defaultMaxSilence)
	a.engine.standbyInterval = min(cmp.Or(interval, heartbeatInterval), heartbeatInterval, a.maxSilence/3)
}

// watchUplink probes all uplinks when the active one has been silent for a third of maxSilence, and closes the active one if
// only a standby answers. A stall that is over by then is too short to keep a connection silent for maxSilence. watchUplink
// returns the time at which it should be called again, or zero. The answer to a probe also wakes the agent.
func (a *Agent) watchUplink(now time.Time) time.Time {
	id, activated, _ := a.engine.Active()
	active := a.uplinks[id]
	if active == nil || len(a.uplinks) < 2 {
		return time.Time{}
	}
	a.measureStandbys(active)
	read := latest(activated, active.Conn.LastRead())
	heard := read
	// Incoming bytes do not prove that the outgoing direction works.
	if at := active.LastHeartbeat(); !at.IsZero() && heard.Sub(at) > max(a.maxSilence, heartbeatInterval) {
		heard = at
	}
	third, half := a.maxSilence/3, a.maxSilence/2
	if due := heard.Add(third); now.Before(due) {
		return due
	}
	s := &a.suspicion
	if s.uplink != id || !active.LastAnswer().Before(s.began) {
		if due := s.began.Add(third); s.uplink == id && now.Before(due) { // the uplink answers, but takes no heartbeats
			return due
		}
		*s = suspicion{uplink: id, silentSince: read, began: now, probedAt: now, dueAt: now, keepUntil: now.Add(half)}
		if due := read.Add(third); due.Before(now) {
			s.dueAt = due
		}
	}
	standby := a.answeringStandby(active, s.probedAt)
	if standby == nil {
		a.probe(s.probedAt)
		return now.Add(third)
	}
	s.noteAnswer(standby.LastAnswer(), time.Duration(standby.Conn.RTT()), time.Duration(active.Conn.RTT()))
	failoverAt := latest(s.keepUntil, heard.Add(a.maxSilence))
	if s.stage == answered || s.probedAt.Before(heard) {
		if due := failoverAt.Add(-half); now.Before(due) {
			return due
		}
		s.stage, s.probedAt, s.dueAt = confirming, now, now
		a.probe(now)
		return now.Add(half)
	}
	if now.Before(failoverAt) {
		return failoverAt
	}
	a.engine.prefer(standby.ID)
	err := amqp.Errorf(amqp.CondConnectionForced, "the interior router has not responded for %v, so this edge router uses another uplink",
		now.Sub(heard).Round(100*time.Millisecond))
	active.Conn.Do(func(c *transport.Conn) { c.Close(err) })
	return now.Add(half)
}

// noteAnswer advances the stage when a standby has answered the latest probes, at the given time. If the answer is late, the
// line may have been stalled until then, and the active uplink gets the time that its next retransmission can take.
func (s *suspicion) noteAnswer(at time.Time, standbyRTT, activeRTT time.Duration) {
	switch s.stage {
	case probing:
		s.stage = answered
	case confirming:
		s.stage = confirmed
	default:
		return
	}
	if at.Sub(s.dueAt) > 2*standbyRTT+lateAnswer {
		s.keepUntil = latest(s.keepUntil, at.Add(at.Sub(s.silentSince)+2*activeRTT+resumeMargin))
	}
}

// probe probes the uplinks that have not answered since the given time.
func (a *Agent) probe(since time.Time) {
	for _, u := range a.uplinks {
		if u.LastAnswer().Before(since) {
			u.Conn.Do(func(*transport.Conn) { u.Probe(a.poke) })
		}
	}
}

// measureStandbys probes each new standby, so that its round-trip time is known before an answer is delayed by a stall.
func (a *Agent) measureStandbys(active *uplink.Uplink) {
	for _, u := range a.uplinks {
		if u != active && u.LastAnswer().IsZero() {
			u.Conn.Do(func(*transport.Conn) { u.Probe(a.poke) })
		}
	}
}

// answeringStandby returns the oldest standby that has answered a probe since the given time, or nil.
func (a *Agent) answeringStandby(active *uplink.Uplink, since time.Time) *uplink.Uplink {
	for _, id := range a.engine.uplinks {
		if u := a.uplinks[id]; u != active && !u.LastAnswer().Before(since) {
			return u
		}
	}
	return nil
}

// prefer makes an open uplink the next to be activated.
func (e *Engine) prefer(id uint64) {
	i := slices.Index(e.uplinks, id)
	copy(e.uplinks[1:i+1], e.uplinks[:i])
	e.uplinks[0] = id
}

func latest(a, b time.Time) time.Time {
	if b.After(a) {
		return b
	}
	return a
}
