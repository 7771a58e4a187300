//go:build poison

package forward

import (
	"fmt"

	"sluice/amqp"
)

// A progressCheck finds lost wake-ups: no message may wait while its receiver has credit and room. A
// wake-up may be on its way during one sweep, so the state has to outlast several.
type progressCheck struct {
	idle   *Destination    // could have taken a message at the last sweep
	bound  amqp.SequenceNo // how many it had been given then
	sweeps int
}

const maxIdleSweeps = 3

// sweep is called under the lock of the address.
func (p *progressCheck) sweep(a *Address) {
	s := a.overlooked()
	if s == nil || s != p.idle || s.bound != p.bound {
		*p = progressCheck{idle: s}
	}
	if s == nil {
		return
	}
	p.bound = s.bound
	if p.sweeps++; p.sweeps >= maxIdleSweeps {
		panic(fmt.Sprintf("BUG: %d messages and %d copies wait at %q, although a receiver has %d credit and room",
			a.waits.count, len(s.backlog), a.Key, s.credit()))
	}
}

// overlooked returns a receiver of this router that could take a waiting message, or nil.
func (a *Address) overlooked() *Destination {
	for _, s := range a.dests.list {
		if s.far() || s.credit() <= 0 {
			continue
		}
		if len(s.backlog) > 0 { // copies need no room
			return s
		}
		if s.side != nil || s.Window() <= 0 || s.Outgoing() > 0 {
			continue
		}
		for l := range a.waits.lanes {
			if l.count > 0 && l.may(s) && !a.share.withholds(l) {
				return s
			}
		}
	}
	return nil
}
