package edge

import (
	"cmp"
	"time"

	"sluice/amqp"
	"sluice/amqp/transport"
	"sluice/router/uplink"
)

// A silent uplink is given up only for a standby that is known to work. Otherwise it stays until
// its idle timeout, and messages wait.

const defaultMaxSilence = 3 * time.Second

// SetFailover sets how often the active uplink is tested while there is a standby, and after how
// much silence the standby takes over. Zero means the default. It must be called before Run.
func (a *Agent) SetFailover(interval, maxSilence time.Duration) {
	a.maxSilence = cmp.Or(maxSilence, defaultMaxSilence)
	a.engine.standbyInterval = min(cmp.Or(interval, heartbeatInterval), heartbeatInterval, a.maxSilence/3)
}

// watchUplink probes all uplinks when the active one has been silent for half of maxSilence, and closes the active one if
// only a standby answers. It returns the time at which it should be called again, or zero.
func (a *Agent) watchUplink(now time.Time) time.Time {
	id, heard, _ := a.engine.Active()
	active := a.uplinks[id]
	if active == nil || len(a.uplinks) < 2 {
		return time.Time{}
	}
	if at := active.Conn.LastRead(); at.After(heard) {
		heard = at
	}
	// Incoming bytes do not prove that the outgoing direction works.
	if at := active.LastHeartbeat(); !at.IsZero() && heard.Sub(at) > max(a.maxSilence, heartbeatInterval) {
		heard = at
	}
	half := a.maxSilence / 2
	if due := heard.Add(half); now.Before(due) {
		return due
	}
	if !a.probed.After(heard) {
		a.probed, a.failoverAt = now, now.Add(half)
		for _, u := range a.uplinks {
			u.Conn.Do(probe)
		}
	}
	if a.failoverAt.IsZero() {
		// All uplinks were silent. If they recover together, the active one may answer a little later, so it gets more time.
		if a.standbyAnswered(active) {
			a.failoverAt = now.Add(half)
		}
		return now.Add(half)
	}
	if now.Before(a.failoverAt) {
		return a.failoverAt
	}
	a.failoverAt = (time.Time{})
	if a.standbyAnswered(active) {
		err := amqp.Errorf(amqp.CondConnectionForced, "the interior router has not responded for %v, so this edge router uses another uplink", a.maxSilence)
		active.Conn.Do(func(c *transport.Conn) { c.Close(err) })
	}
	return now.Add(half)
}

// standbyAnswered reports whether a standby uplink has received data since the probe, and if so makes it the next to be
// activated.
func (a *Agent) standbyAnswered(active *uplink.Uplink) bool {
	order := a.engine.uplinks
	for i, id := range order {
		if u := a.uplinks[id]; u != active && !u.Conn.LastRead().Before(a.probed) {
			copy(order[1:i+1], order[:i])
			order[0] = id
			return true
		}
	}
	return false
}

// probe makes the peer send something. AMQP has no ping, but every peer answers a begin.
func probe(c *transport.Conn) {
	if s, err := c.Begin(); err == nil {
		s.End(nil)
	}
}
