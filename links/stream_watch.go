package links

import (
	"fmt"
	"time"
)

// This file watches the memory of a message that is still arriving. Whether it may be gathered, or kept for another attempt, is
// decided when its bytes move. But other connections can take memory while no bytes move, so a timer checks both again.
//
// The methods of Receiver run under the lock of the incoming link's connection.

// uploadCheck is the interval between two checks.
const uploadCheck = 500 * time.Millisecond

// watchUpload starts the timer. It keeps running for as long as each check finds an incomplete message.
func (r *Receiver) watchUpload() {
	timer := &r.gatheringState().timer
	if !timer.Running() && !r.gone {
		timer.Set(r.Conn(), uploadCheck, r.checkUpload)
	}
}

func (r *Receiver) checkUpload() {
	m := &r.current
	switch rule, gathering := r.gatheringRule(); {
	case gathering:
		r.rejectIfSilent(rule)
	case m.d != nil && m.state == messageForwarded:
		r.freeKeptIfPaused()
	default:
		return
	}
	r.watchUpload()
}

// rejectIfSilent rejects a gathered message that has made no progress for its stall timeout, if its memory is needed.
func (r *Receiver) rejectIfSilent(rule GatherRule) {
	if rule.StallTimeout == 0 || !r.hasStalled(r.Conn().Now, rule.StallTimeout) || !r.crowdsOthersOut(rule) {
		return
	}
	r.current.state = messageDiscarded
	r.endCreditUse()
	r.Drop(r.current.d, overLimit(fmt.Sprintf("the message made no progress for %v, while memory for large messages was short; %s",
		time.Duration(rule.StallTimeout), r.stallRemedy())))
}

// crowdsOthersOut reports whether the gathered message keeps memory from other messages. There is no room for another message of
// the permitted size, and either this one is a large part of the cause, or some message has had to be streamed since it last grew.
func (r *Receiver) crowdsOthersOut(rule GatherRule) bool {
	room := r.wholeRoom(rule, rule.Bytes)
	if room >= rule.Bytes {
		return false
	}
	return r.current.size > room/4 || fallbacksOf(r.Conn()) != r.tuning.gathering.whole.fallbacks
}

// freeKeptIfPaused has the outgoing links stop keeping a streamed message if its sender is paused for memory. The kept bytes count
// against the sender, whose receivers would otherwise wait for ever.
func (r *Receiver) freeKeptIfPaused() {
	m := &r.current
	if r.Held() || !r.holder().Tight() || r.Conn().Now-m.grewAt < int64(uploadCheck)/2 {
		return
	}
	for _, d := range append([]*Delivery{m.d}, m.branches...) {
		upload := d.Upload()
		d.mu.Lock()
		for _, c := range d.copies {
			if c.accountClosed {
				continue
			}
			s := c.to
			s.conn.PostFunc(r.Conn(), func() {
				if awaited, ok := s.Awaited(); ok && awaited == upload {
					s.current.limitKeptTo(0)
				}
			})
		}
		d.mu.Unlock()
	}
}
