package links

import (
	"cmp"
	"time"

	"sluice/amqp"
	"sluice/amqp/clock"
	"sluice/amqp/frames"
	"sluice/amqp/transport"
	"sluice/buffers"
)

// A Meter derives the credit of an incoming link from what the receivers of its address ask for.
type Meter interface {
	// Window is called under the lock of the link's connection.
	Window(Offer) Window
}

// A Window is the credit that a metered link should have.
type Window struct {
	Credit int
	// Exact makes Credit a limit. Otherwise it is a minimum, and the link grants as it would to a client.
	Exact bool
	// Reclaim has the link get back all credit first.
	Reclaim bool
	// Drain asks the peer to use the credit now, or give it up.
	Drain bool
	// Yield asks the interior router to give the active role to a standby, if there is one.
	Yield bool
}

// An Offer is the state of a metered link.
type Offer struct {
	Credit    int   // granted, and not yet forwarded
	Available int   // messages that wait at the peer; 0 while the link cannot grant
	Priority  uint8 // the highest of those
	Shared    bool  // the peer has other destinations, and takes messages back
	Stored    bool  // see Report
	Repeats   bool  // likewise; assumed until the first report
	Paused    bool  // the link cannot grant now
	Drained   bool  // the peer has given up its credit since the last offer, and all before that has been forwarded
	Role      Role  // that the peer has given this end
	RTT       int64 // nanoseconds; 0 if unknown
	Stopping  bool  // the peer shuts down, and another receiver may be active once the link has ended
}

const (
	// probeInterval is how often a metered link measures its round-trip time, by a flow with echo.
	probeInterval = int64(250 * time.Millisecond)
	// spareCredit is what a router may keep beyond twice its window before its limit is lowered.
	spareCredit = 16
	// burstCredit is what a distant router without other destinations gets beyond its window.
	burstCredit = 256
)

// metered is the part of a Receiver that has a Meter.
type metered struct {
	Meter
	report peerReport // the peer's last
	rtt    int64      // smoothed

	granted  amqp.SequenceNo // the limit in the last flow
	probe    amqp.SequenceNo // the limit in the flow that asked for an echo
	probedAt int64
	probing  bool
	drained  bool // see Offer
	bursts   bool // flows include burstCredit
	yields   bool // the next flow has propYield

	deferAll bool                    // one of deferred is unsettled, and its settlement must not overtake it
	deferred []transport.Disposition // until a drain has been answered
}

// SetMeter has m decide the link's credit. It is called from Forwarder.Join.
func (r *Receiver) SetMeter(m Meter) {
	r.metered = &metered{Meter: m, granted: r.credit.Limit}
	r.metered.report.Report = Report{Until: r.credit.Limit, Repeats: r.peer.MeshCredit}
	if !r.ep.Asked() {
		r.metered.rtt = clock.Now() - r.boundAt // of the attach
	}
}

// burstCredit is what a flow grants beyond the receivers' credit. The peer does not pass it on to
// other routers or to brokers. A drain has none, or it would use up more than the peer's address knows of.
func (r *Receiver) burstCredit() int64 {
	if r.metered != nil && r.metered.bursts && !r.draining && r.stop == mayGoOn && r.credit.Left() > 0 {
		return burstCredit
	}
	return 0
}

// sending has a flow that raises the limit ask for an echo from time to time, and adds a pending yield.
func (m *metered) sending(f *frames.Flow) {
	if m.yields {
		m.yields = false
		addFlowFlag(f, propYield)
	}
	limit, now := f.DeliveryCount+amqp.SequenceNo(f.LinkCredit), clock.Now()
	if m.granted.Less(limit) && !m.probing && now-m.probedAt >= probeInterval {
		m.probe, m.probedAt, m.probing = limit, now, true
		f.Echo = true
	}
	m.probing = m.probing && !limit.Less(m.probe)
	m.granted = limit
}

// received reads the peer's report. The first flow that knows the probe's limit is the echo.
func (m *metered) received(f *frames.Flow) {
	m.report = decodeReport(f)
	if !m.probing || (f.DeliveryCount + amqp.SequenceNo(f.LinkCredit)).Less(m.probe) {
		return
	}
	m.probing = false
	if sample := clock.Now() - m.probedAt; m.rtt == 0 {
		m.rtt = sample
	} else {
		m.rtt += (sample - m.rtt) / 4
	}
}

// grantMetered brings the credit to what the Meter says, within the link's byte budget. It returns why the peer
// has to wait, if it does.
func (r *Receiver) grantMetered() WaitReason {
	m := r.metered
	r.writeDeferred()
	defer r.writeDeferred() // if the drain is called off
	r.wants.Store(true)     // before the counters are read
	reason := r.meteredPause()
	paused := reason != ""
	arriving := Messages(r.batch)
	if r.current.d != nil && r.current.state == messageOpen {
		arriving++
	}
	if !paused {
		arriving += int(r.queued)
	}
	offer := Offer{Credit: int(r.Credit()) + arriving, Priority: m.report.Priority, Shared: m.report.Shared, Stored: m.report.Stored, Paused: paused, RTT: m.rtt}
	offer.Role, offer.Stopping, offer.Repeats = m.report.role, m.report.stopping, m.report.Repeats
	if !paused {
		offer.Available = int(max(m.report.Until.Sub(r.credit.DeliveryCount), 0))
	}
	if m.drained && arriving == 0 && r.queued == 0 {
		offer.Drained, m.drained = true, false
	}
	w := m.Window(offer)
	if w.Yield {
		m.yields = true
		r.ep.WantFlow()
	}
	m.bursts = r.peer.MeshCredit && w.Exact && !offer.Shared && !offer.Stored && r.Conn().RTT() >= buffers.LongRTT
	if r.stop != mayGoOn {
		return waitStopped
	}
	if !w.Exact && (r.topUpDue() || r.draining || r.forward.GateFor(r) == GateClosed) {
		reason = r.grantCapacity()
		r.wants.Store(true)
	}
	limit := max(r.most, int64(r.budgets.MostCapacity))
	window, bound := r.withinBytes(min(int64(w.Credit-arriving), r.fit(limit)), waitReceiverDemand)
	if !r.peer.MeshCredit {
		if room := max(limit, r.unsettledLimit()) - r.open.Load(); room < window {
			window, bound = room, waitUnsettledLimit
		}
	}
	switch left := r.credit.Left(); {
	case w.Reclaim && left > 0:
		r.reclaim()
		if r.revocable() {
			r.post(r.Conn(), postCredit) // no answer will come, after which the link would grant
		}
	case r.drainPending(): // until the peer has answered
	case w.Drain && max(window, left) > 0 && !paused && !m.drained:
		r.raise(max(window-left, 0))
		r.setDraining(true)
	case window > left && 4*(window-left) >= left && !paused:
		r.setDraining(false)
		r.raise(window - left)
	case !w.Exact || !r.peer.Router || r.peer.Dispatch != nil:
	case left > 0 && r.forward.GateFor(r) == GateClosed:
		r.reduce(0)
	case left > 2*r.fit(limit)+1, offer.Shared && left > 2*int64(w.Credit)+spareCredit:
		r.reduce(max(window, 0))
	}
	return r.meteredWait(cmp.Or(reason, bound))
}

// meteredPause says why a metered link cannot grant now, whatever receivers ask for.
func (r *Receiver) meteredPause() WaitReason {
	if r.stop != mayGoOn {
		return waitStopped
	}
	reason := r.pauseReason()
	if reason == "" && r.bytes.Load() >= r.linkBytes() {
		return waitLinkBytes
	}
	return reason
}

// meteredWait returns the bound that has left the peer without credit, unless the gate explains the lack of demand.
func (r *Receiver) meteredWait(bound WaitReason) WaitReason {
	hasCredit := r.credit.Left() > 0
	if hasCredit && !r.draining && r.peer.Dispatch == nil { // Qpid Dispatch keeps its credit at a closed gate
		return ""
	}
	gate, reason := r.explainGate()
	if hasCredit && gate != GateClosed {
		return ""
	}
	return cmp.Or(reason, bound)
}
