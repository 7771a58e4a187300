package relay

import (
	"sluice/amqp"
	"sluice/amqp/frames"
	"sluice/amqp/transport"
	"sluice/buffers"
	"sluice/links"
)

// The credit of the receiver goes to the sender. Both sides count their deliveries for
// themselves, and a broker may count in its own way. So what passes is a total: how many
// deliveries the receiver has wanted since the link began.

const (
	// mostGranted is the most messages that a sender has credit for at a time, however
	// many the receiver wants, until its window grows.
	mostGranted = 4096

	// mostUnsettled is the most deliveries of a relay that may be unsettled when another
	// one is granted.
	mostUnsettled = 1 << 16

	// guessedBytes is taken for the size of messages before there has been one.
	guessedBytes = 256

	// deliveryBytes is about what an unsettled delivery takes, with its places in the
	// tables of both sessions.
	deliveryBytes = 192
)

// incoming is what a Receiver knows of credit.
type incoming struct {
	credit   transport.IncomingCredit
	allowed  uint32 // deliveries that the receiver has wanted in all
	arrived  uint32 // deliveries that have come, also those that wait in stage one
	window   int64  // the most that it has had credit for, as of the last time it got some
	draining bool   // the sender has been asked to use its credit up
	gaveUp   bool   // and has given some up since: it has no more messages
	stopping bool   // the router shuts down, and grants no more
	emptying        // drain.go: of a sender that cannot be asked

	propertiesDue bool // the sender has not seen the latest flow properties

	size    links.SizeEstimate
	partial int64 // bytes of the message that is arriving

	pacer *links.Pacer // nil unless the sender's user has a rate limit

	tuned  buffers.Window // of bytes
	growth int64          // by how much that exceeds the link's budget
	taken  uint32         // deliveries that it has been told of
}

// begin takes the initial-delivery-count of the sender.
func (i *incoming) begin(a *frames.Attach) { i.credit.Begin(a) }

// measure counts the n bytes of a frame.
func (i *incoming) measure(n int64, last bool) {
	if i.partial += n; last {
		i.size.Add(i.partial)
		i.partial = 0
	}
}

// wanted takes news of the receiver's credit.
func (r *Receiver) wanted(p *transport.Post) {
	r.allowed = uint32(p.First)
	if r.state != joined {
		return
	}
	if r.propertiesDue {
		r.propertiesDue = false
		r.askFlow()
	}
	if p.Settled != r.draining {
		r.draining, r.gaveUp = p.Settled, false
		if !r.conn.BreaksOnDrain {
			r.askFlow()
		}
		r.step = toGrant
	}
	r.tried = false
	r.refill()
}

// refill brings the sender's credit up to what the receiver wants, as far as there is room.
func (r *Receiver) refill() {
	r.weigh()
	if r.state != joined || r.drained() {
		return
	}
	if r.stopping {
		if r.draining && r.credit.Left() <= 0 {
			r.endDrain()
		}
		return
	}
	if r.draining && r.conn.BreaksOnDrain {
		r.empty()
		return
	}
	left, wanted := r.credit.Left(), max(int64(int32(r.allowed-r.arrived)), 0)
	if wanted < left { // the receiver has taken some back
		r.takeBack(wanted)
		return
	}
	r.tune()
	target := min(wanted, r.room())
	// More than ever before is granted at once, and otherwise when enough has been used.
	// A sender that is to use its credit up is left alone until it has.
	if target <= max(left, 0) || !r.conn.TopUpDue(left, target) && target <= r.window || r.draining && left > 0 ||
		r.backlog.Len() > 0 && r.backlog.Bytes() >= r.growth || r.Conn().Holder().Wait() {
		return
	}
	if r.heldBack() {
		return
	}
	if n := r.pacer.Allow(target - left); n > 0 {
		r.window = left + n
		r.credit.Raise(n)
		r.askFlow()
	}
}

// SetRateLimit is like links.Receiver.SetRateLimit.
func (r *Receiver) SetRateLimit(limit links.RateLimit) {
	if r.state != ended && !r.pacer.Update(limit) {
		r.pacer = links.NewPacer(limit, r.conn, &r.credit, r.refill)
	}
}

func (r *Receiver) endPacing() {
	r.pacer.End()
	r.pacer = nil
}

// tune tells the link's window of the deliveries that have left stage one.
func (r *Receiver) tune() {
	c, budgets, n := r.conn, &r.relay.request.Budgets, uint32(r.Counters.Deliveries)-r.taken
	r.taken += n
	if budgets.TuneBytes && (r.growth > 0 || c.Distant()) {
		bounds := r.Session().LinkBounds(budgets.LinkBytes) // prepaid, so there is nothing to close
		r.tuned.Pass(c.Now, c.RTT(), int64(n)*max(r.size.Bytes(), guessedBytes), bounds)
		r.growth = r.tuned.Size(c.Now, bounds.Min) - bounds.Min
	}
}

// takeBack leaves the sender credit for n messages, unless it has to keep what it has, as
// clients do. What they send then waits in the queue.
func (r *Receiver) takeBack(n int64) {
	if !r.conn.CreditStands && (r.Far() || r.relay.request.FromRouter) {
		r.credit.Reduce(n)
		r.askFlow()
	}
}

// room is how many messages the sender may have credit for, as far as their number and their
// sizes go. One always fits, however large it is.
func (r *Receiver) room() int64 {
	size := r.size.Bytes()
	if initial := r.relay.request.Budgets.InitialCredit; size == 0 && initial != 0 && !r.Far() {
		return int64(initial)
	}
	size = max(size, guessedBytes)
	growth := max(r.growth-r.backlog.Bytes(), 0)
	n := min(mostGranted+growth/size, (r.relay.request.Budgets.LinkBytes+growth)/size, r.conn.GrownLinkRoom(growth)/(size+frameBytes+deliveryBytes))
	return min(max(n, 1), max(mostUnsettled-r.unsettled, 0))
}

// Relieve implements transport.Relieved.
func (r *Receiver) Relieve() { r.refill() }

// weigh has the unsettled deliveries count as memory that the peer has caused.
func (r *Receiver) weigh() {
	n := r.unsettled
	if r.state == ended {
		n = 0
	}
	if n != r.weighed {
		r.Conn().Holder().Charge((n - r.weighed) * deliveryBytes)
		r.weighed = n
	}
}

// Flow implements transport.Link: the sender's view of its credit.
func (r *Receiver) Flow(f *frames.Flow) error {
	if f.HasAvailable {
		r.relay.available.Store(f.Available)
	}
	if f.Properties != nil {
		r.passProperties(f.Properties)
	}
	r.answered(f)
	if left := r.credit.Left(); r.credit.Flow(f) {
		r.pacer.Refund(left - r.credit.Left())
		r.gaveUp = true
		r.refill()
	} else if r.draining && r.conn.BreaksOnDrain {
		r.refill()
	}
	return nil
}

// drained tells whether a drain has come to its end: the sender has given credit up, and used the
// rest. RabbitMQ says how much it gives up before it sends the rest. If it has used all, there
// may be more.
func (r *Receiver) drained() bool {
	if !r.draining || !r.gaveUp || r.credit.Left() > 0 || r.conn.BreaksOnDrain {
		return false
	}
	r.endDrain()
	return true
}

// endDrain has the receiver hear that there are no more messages.
func (r *Receiver) endDrain() {
	r.draining, r.gaveUp = false, false
	r.allowed = r.arrived
	r.conn.Tell(r.other.conn, transport.Post{To: r.other.post, Kind: postDrained, First: amqp.DeliveryNumber(r.arrived)})
}

// FlowState implements transport.Link.
func (r *Receiver) FlowState(f *frames.Flow) {
	r.credit.FlowState(f)
	r.credit.TimeGrant(r.conn)
	f.Drain = (r.draining || r.stopping) && !r.conn.BreaksOnDrain
	f.Properties = r.properties
	r.asked(f)
}

// Available is how many messages the peer has said that it has.
func (r *Receiver) Available() uint32 { return r.relay.available.Load() }

// Credit is what the peer may send now.
func (r *Receiver) Credit() uint32 { return uint32(max(r.credit.Left(), 0)) }

// Granted is the delivery-count up to which there has been credit. It moves whenever credit is given, also if that has
// been used up since.
func (r *Receiver) Granted() amqp.SequenceNo { return r.credit.Limit }

// outgoing is what a Sender knows of credit.
type outgoing struct {
	credit transport.OutgoingCredit
	begun  uint32 // deliveries that have been sent
	window int64  // the credit of the receiver when that was
	passed uint32 // deliveries that the other end has been told that the receiver wants in all

	hadProperties bool // in the receiver's last flow

	passDrain bool // the receiver's last flow has asked for a drain
	drained   bool // the sender has no more, behind delivery number drainedAt
	drainedAt uint32
}

// Flow implements transport.Link: the receiver's credit.
func (s *Sender) Flow(f *frames.Flow) error {
	if refusal := s.checkAcquisition(f.Properties); refusal != nil {
		return &transport.LinkError{Wire: refusal}
	}
	if !s.credit.Flow(f) && f.Properties == nil || s.state == ended || s.refusesCredit() {
		return nil
	}
	s.drained = false
	properties := f.Properties != nil || s.hadProperties
	if s.hadProperties = f.Properties != nil; properties {
		s.passProperties(f.Properties)
	}
	s.sendProperties()
	if s.credit.Drain || s.passDrain || properties {
		s.passDrain = s.credit.Drain
		s.passCredit()
	} else {
		s.offerCredit()
	}
	s.tryDrain()
	s.Session().Ready(s.ep)
	return nil
}

// offerCredit passes credit on when the sender has used enough of what it knows of, when the receiver
// wants more at a time than before, or when it has taken some back.
func (s *Sender) offerCredit() {
	if s.Far() && s.passed == uint32(amqp.FirstSerial) && s.Session().RemoteWindow() == 0 {
		return // a new sender waits for a blocked broker, as it would without a router
	}
	wanted, known := int64(s.credit.Left()), int64(int32(s.passed-s.begun))
	if wanted < known || wanted > known && (s.other.conn.TopUpDue(known, wanted) || s.conn.TopUpDue(known, wanted) || wanted > s.window) {
		s.passCredit()
	}
}

// passCredit has the other end hear how many deliveries the receiver wants.
func (s *Sender) passCredit() {
	s.window = int64(s.credit.Left())
	s.passed = s.begun + uint32(s.window)
	s.conn.Tell(s.other.conn, transport.Post{To: s.other.post, Kind: postCredit, First: amqp.DeliveryNumber(s.passed), Settled: s.credit.Drain})
}

// tryDrain answers a drain when nothing more will come: the credit is used up.
func (s *Sender) tryDrain() {
	if !s.credit.DrainDue || s.credit.Left() > 0 && !(s.drained && s.begun == s.drainedAt) {
		return
	}
	s.credit.Exhaust()
	s.passed, s.drained = s.begun, false
	s.ep.WantFlow()
}

// FlowState implements transport.Link.
func (s *Sender) FlowState(f *frames.Flow) {
	s.credit.FlowState(f, int(s.relay.available.Load()))
	f.Properties, s.properties = s.properties, nil
}

// Credit is what the receiver takes now.
func (s *Sender) Credit() uint32 { return uint32(s.credit.Left()) }

// Granted is the delivery-count up to which there has been credit. It moves whenever credit is given, also if that has
// been used up since.
func (s *Sender) Granted() amqp.SequenceNo { return s.credit.Limit }

// SettlesBeforeDrain tells the session that a drain must not overtake outcomes: a client that has released a message
// expects it in the answer.
func (r *Receiver) SettlesBeforeDrain() bool { return true }
