package links

import (
	"math/rand/v2"
	"time"

	"sluice/amqp"
	"sluice/amqp/clock"
	"sluice/amqp/encoding"
	"sluice/amqp/frames"
	"sluice/amqp/messaging"
	"sluice/amqp/transport"
)

// A stream with several destinations moves at the pace of the slowest, and occupies the links where it
// has begun. Two such streams deadlock if each has begun where the other waits. No single router sees
// the cycle, or can tell it from a slow receiver. So each router reports once a second what its part
// of a blocked stream is doing, hop by hop towards the sender. Any router that hears both halves of a
// cycle aborts the stream: an abort at an earlier one would queue behind the blocked bytes.

// Contention is a set of such reports. The values are on the wire.
type Contention uint8

const (
	// Occupies: the stream has stopped on a link that another message waits for.
	Occupies Contention = 1 << iota
	// BehindStream: it waits for a link on which another stream has stopped.
	BehindStream
	// BehindReceiver: it waits for a slow receiver, so an abort would be premature.
	BehindReceiver
	// BehindRouter: it waits for another router's credit, which either of the two may cause.
	BehindRouter
	// behindLimit: it waits for a stream link, and the streams on all of those have stopped.
	behindLimit

	contentionKinds = iota
)

const (
	propContention = "sluice.contention" // uint, in a flow from the receiving end of a stream link

	reportInterval = int64(time.Second)
	reportLifetime = 3 * reportInterval
	// uncertainFactor lengthens the timeout where a slow receiver cannot be ruled out.
	uncertainFactor = 15
)

// A contentionLog has the reports about a message since it last grew.
type contentionLog struct {
	first, last [contentionKinds]int64 // of each unbroken series
	jitter      float64                // so that one message of a cycle is aborted first, and frees the others
}

func (l *contentionLog) add(c Contention, now int64) {
	for i := range contentionKinds {
		if c&(1<<i) != 0 {
			if l.last[i] == 0 || now-l.last[i] > reportLifetime {
				l.first[i] = now
			}
			l.last[i] = now
		}
	}
}

// lasted is for how long one kind has been reported; -1 if it no longer is.
func (l *contentionLog) lasted(kind Contention, now int64) int64 {
	for i := range contentionKinds {
		if kind == 1<<i && l.last[i] != 0 && now-l.last[i] <= reportLifetime {
			return now - l.first[i]
		}
	}
	return -1
}

// An arbiter is an Address that hears, under the lock of the sender's connection, of a stream that
// Occupies a link.
type arbiter interface{ Contended(u Upload, now int64) }

// Reports collects one round of reports by incoming link.
type Reports map[*Receiver]Contention

// Add reports on d. A complete message matters only if a stream may be queued behind it upstream.
func (all Reports) Add(d *Delivery, c Contention) {
	if !d.own && (!d.Complete() || d.from.pipelined()) {
		all[d.from] |= c
	}
}

// AddQueued reports on all that the link has not finished writing, except the stream that it awaits.
// It is called under the lock of the link's connection, and returns whether there is any such message.
func (all Reports) AddQueued(s *Sender, c Contention) (some bool) {
	if _, awaits := s.Awaited(); s.current != nil && !awaits {
		all.Add(s.current.d, c)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, items := range [...][]item{s.taken[s.next:], s.queue} {
		for _, it := range items {
			all.Add(it.c.d, c)
			some = true
		}
	}
	return some
}

// Send passes the reports on. It may be called under the lock of any connection, which is by's.
func (all Reports) Send(by *transport.Conn) {
	for r, c := range all {
		r.Conn().Post(transport.Post{To: (*contended)(r), Kind: uint8(c)})
		kick(by, r.Conn())
	}
}

// Stopped returns the sender's link if s awaits a stream that has not grown lately. It is called under
// the lock of the connection of s.
func (s *Sender) Stopped(now int64) *Receiver {
	if u, awaits := s.Awaited(); awaits && now-u.From.grewAt.Load() >= reportInterval {
		return u.From
	}
	return nil
}

// ReportsUpstream tells whether the router at the other end of the link takes reports.
func (r *Receiver) ReportsUpstream() bool { return r.peer.Filters && r.pipelined() }

// contended is a Receiver as the addressee of reports.
type contended Receiver

// HandlePost implements transport.PostHandler.
func (to *contended) HandlePost(p *transport.Post) {
	r, now := (*Receiver)(to), clock.Now()
	if r.gone {
		return
	}
	if r.ReportsUpstream() {
		r.contention |= Contention(p.Kind)
		r.ep.WantFlow()
	}
	m := &r.current
	if m.d == nil || m.state != messageForwarded {
		return
	}
	if m.reports == nil {
		m.reports = &contentionLog{jitter: rand.Float64() / 2}
	}
	m.reports.add(Contention(p.Kind), now)
	at := m.d.At()
	for i := 0; at == nil && i < len(m.branches); i++ {
		at = m.branches[i].At()
	}
	if a, ok := at.(arbiter); ok && m.reports.lasted(Occupies, now) >= 0 {
		a.Contended(m.d.Upload(), now)
	}
}

// AbortIfDeadlocked aborts a message that has both occupied a link and waited for one for timeout.
func (u Upload) AbortIfDeadlocked(now, timeout int64) (aborted bool) {
	r := u.From
	l := r.current.reports
	if !u.Active() || !r.Held() || l == nil || l.lasted(BehindReceiver, now) >= 0 {
		return false
	}
	both := func(kind Contention) float64 {
		return float64(min(l.lasted(Occupies, now), l.lasted(kind, now))) / float64(timeout)
	}
	switch limit := 1 + l.jitter; {
	case both(behindLimit) >= limit:
		r.refuse(messaging.Rejected(amqp.Errorf(amqp.CondResourceLimitExceeded,
			"the message goes to more addresses behind one router than the connection has stream links; send smaller messages, or use fewer subscriptions")))
	case both(BehindStream) < limit && both(BehindRouter) < limit+uncertainFactor-1:
		return false
	case r.peer.Router: // the outcomes of its other copies would override released
		r.refuse(messaging.Rejected(amqp.Errorf(amqp.CondResourceLimitExceeded, "the message and another one waited for each other's receivers; send it again")))
	default:
		r.refuse(messaging.Released)
	}
	return true
}

// encodeContention replaces the properties of f. Stream links have no others.
func (r *Receiver) encodeContention(f *frames.Flow) {
	b, mark := encoding.BeginMap(nil)
	b = encoding.AppendUint(encoding.AppendSymbol(b, propContention), uint32(r.contention))
	f.Properties, r.contention = encoding.EndMap(b, mark, 2), 0
}

// decodeContention passes the next router's reports on to the link that feeds this stream link.
func (s *Sender) decodeContention(f *frames.Flow) {
	if value, ok := flowProperty(f, propContention); ok && s.current != nil {
		c, _ := value.Uint() // another type reports nothing
		Reports{s.current.d.from: Contention(c)}.Send(s.conn)
	}
}

// reportPending reports on the streams that wait for a stream link, and on those in their way. It
// repeats while there are any.
func (w *Way) reportPending() {
	if l, ok := w.Conn.Owner().(transport.Locker); ok {
		l.Do(func(by *transport.Conn) {
			pending, busy := w.pendingAndBusy()
			if len(pending) == 0 {
				return
			}
			reports, cause, now := Reports{}, behindLimit, clock.Now()
			for _, s := range busy {
				if r := s.Stopped(now); r != nil {
					reports[r] |= Occupies
				} else {
					cause = BehindRouter
				}
			}
			for _, s := range pending {
				reports.AddQueued(s, cause)
			}
			reports.Send(by)
			time.AfterFunc(time.Duration(reportInterval), w.reportPending)
		})
	}
}
