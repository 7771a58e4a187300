package forward

import "sluice/links"

// A message for many subscriptions takes memory for each of them, which its publisher's credit does not bound. So it is divided only
// while its connection has memory for that (buffers.Holder.MayFanOut). Otherwise it waits undivided in a backlog
// (topic_publish_backlog.go), where it counts against its link. The code runs in a batchRouter.

// A fanOutCost is the memory that each delivery to the current topic needs. It is zero for a topic with few recipients.
type fanOutCost struct {
	bytes  int64 // for the recipients of every message, and at least 1
	splits bool  // many subscriptions make a job of each message, so a batch must not be divided as a whole
}

// measureFanOut sets p.fanOut for the recipients in p.
func (p *publication) measureFanOut() {
	receivers, named, unsharing, filtered := p.receivers, 0, 0, 0
	for _, s := range p.plain {
		if s.named == nil {
			receivers += int(s.receivers.Load())
			continue
		}
		named++
		if len(p.plain) >= links.RationedFanOut && s.unshares.Load() {
			unsharing++
		}
	}
	for _, g := range p.filtered {
		filtered += g.index.Len() + g.slow.Len()
	}
	p.fanOut = fanOutCost{}
	if receivers+named+filtered >= links.RationedFanOut {
		p.fanOut = fanOutCost{bytes: max(links.FanOutBytes(receivers, named), 1), splits: unsharing >= links.RationedFanOut}
	}
}

// countFanOut records the memory that a delivery will take once it is enqueued. The argument is the number of filters that have
// selected it.
func (p *batchRouter) countFanOut(selected int) {
	p.uncountedBytes += p.fanOut.bytes + links.FanOutBytes(0, max(selected, 0))
}

// lacksMemory reports whether d must not be divided now. If the estimate for the collected deliveries stands in the way, it enqueues
// them, which replaces the estimate by their real memory.
func (p *batchRouter) lacksMemory(d *links.Delivery) bool {
	if p.fanOut.bytes == 0 || d.MayFanOut(p.uncountedBytes, p.fanOut.bytes) {
		return false
	}
	p.flush()
	return !d.MayFanOut(0, p.fanOut.bytes)
}
