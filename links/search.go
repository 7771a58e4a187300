package links

import (
	"sluice/amqp"
	"sluice/amqp/transport"
	"sluice/links/settle"
)

// A Search examines the messages in a router's memory for package find. Each place where messages wait offers them to the Search
// under its own lock, so the message path does no work for it. A Search is used by one goroutine at a time.
type Search struct {
	// Matches reports whether the message that begins with head is wanted.
	Matches func(head []byte) bool
	// Found is called for each wanted message, and for the messages whose bytes are gone. It must take no lock.
	Found func(Sighting)

	head []byte // memory for the beginning of a message in several frames
}

// A Stage says how far a message has got at one router. The values appear in the output of "sluice find".
type Stage string

// The stages, in the order in which a message passes them.
const (
	StageArriving     Stage = "arriving"         // the router has not read or routed all of it
	StageAwaitsDisk   Stage = "waiting-for-disk" // it is to be stored
	StageOnDisk       Stage = "on-disk"
	StageAwaitsJob    Stage = "waiting-for-job" // an earlier job has to be finished first
	StageWaiting      Stage = "waiting"
	StageSending      Stage = "sending" // it is in the queue of a receiver's link
	StageAtReceiver   Stage = "at-receiver"
	StageForwarded    Stage = "forwarded" // to another router, which has not settled it
	StagePaused       Stage = "paused"    // until the next attempt
	StageGivenUp      Stage = "given-up"  // it waits for room at its dead-letter address
	StageFinished     Stage = "finished"  // a stored job whose file still exists
	StageUnidentified Stage = "unidentified"
)

// A Sighting is a message that a Search has come across.
type Sighting struct {
	Stage Stage
	Head  []byte // borrowed; nil for StageUnidentified
	Count int    // of the messages, which is more than 1 only for StageUnidentified

	// The message belongs to the address At, or to the address with the key Key. If that only leads to another router, To names it.
	At      Address
	Key, To string
	Topic   string // of a message for a subscription, if this router has published it

	Arrived int64   // by clock.Now; 0 if unknown
	Ahead   int     // messages before it in its queue
	Link    *Sender // to which it is bound, or nil

	IsStored     bool // this router has it on its disk
	IsDeadLetter bool // this router has made it one
}

// Remaining examines the messages of d that have not been bound. The caller owns d, and describes their place.
func (s *Search) Remaining(d *Delivery, place Sighting) {
	s.Part(d, int(d.taken), d.Remaining(), place)
}

// Part examines n messages of d from the index first on. The caller keeps their bytes from being freed.
func (s *Search) Part(d *Delivery, first, n int, place Sighting) {
	if d.format != 0 { // the sections of other message formats are unknown
		return
	}
	for i := range n {
		switch head := s.headOf(d, first+i); {
		case len(head) == 0:
			s.unidentified(d, 1, place)
		case s.Matches(head):
			found := place
			found.Head, found.Count, found.Ahead = head, 1, place.Ahead+i
			s.report(d, first+i, found)
		}
	}
}

// headOf borrows the beginning of a message. It is empty if that has been freed.
func (s *Search) headOf(d *Delivery, at int) []byte {
	if _, isWhole := d.Content.Whole(); !isWhole {
		s.head = d.Content.Prefix(s.head[:0], d.from.peer.envelope())
		return s.head
	}
	if message := d.Content.Messages(at, 1)[0]; message.Len() > 0 {
		return message.Bytes()
	}
	return nil
}

func (s *Search) report(d *Delivery, at int, found Sighting) {
	if found.To == "" {
		found.To = string(d.to)
	}
	found.Topic, found.Arrived = d.topicAt(int32(at)), d.Arrived
	found.IsStored, found.IsDeadLetter = d.from.peer.Spool, d.deadLetter
	s.Found(found)
}

// Unreadable reports the messages of d that have not been bound, and whose bytes another goroutine is using.
func (s *Search) Unreadable(d *Delivery, place Sighting) { s.unidentified(d, d.Remaining(), place) }

// unidentified reports messages that cannot be examined, unless they are on their way to a router, which answers for them.
func (s *Search) unidentified(d *Delivery, n int, place Sighting) {
	if place.Stage != StageForwarded {
		place.Stage, place.Count, place.Link = StageUnidentified, n, nil
		s.report(d, 0, place)
	}
}

// Unread examines the messages that the incoming links of a connection have not passed on: those whose frames wait, and those that
// are gathered. The caller holds the lock of the connection. The argument tenant is the prefix of the peer's addresses.
func (s *Search) Unread(conn *transport.Conn, tenant string) {
	conn.Sessions(func(session *transport.Session) {
		session.Links(func(l transport.Link) {
			r, ok := l.(*Receiver)
			if !ok {
				return
			}
			if d := r.current.d; d != nil && r.current.state == messageOpen && d.format == 0 {
				s.unread(r, s.headOf(d, 0), tenant)
			}
			for _, f := range r.backlog.Frames() {
				if f.first && f.format == 0 && f.payload.Len() > 0 {
					s.unread(r, f.payload.Bytes(), tenant)
				}
			}
		})
	})
}

func (s *Search) unread(r *Receiver, head []byte, tenant string) {
	if !s.Matches(head) {
		return
	}
	found := Sighting{Stage: StageArriving, Head: head, Count: 1, Key: r.info.Key}
	if r.anonymous {
		properties, _ := propertiesIn(head) // Matches has read them
		to, _ := routeIn(properties)
		found.Key, found.To = "", tenant+string(to)
	}
	s.Found(found)
}

// Outgoing examines the messages that are bound to the links of a connection, and have no outcome. The caller holds its lock.
func (s *Search) Outgoing(conn *transport.Conn) {
	conn.Sessions(func(session *transport.Session) {
		session.Links(func(l transport.Link) {
			if to, ok := l.(*Sender); ok {
				s.unsent(to)
			}
		})
		session.AllSent(func(id amqp.DeliveryNumber, n int, u transport.Unsettled) {
			if c, ok := u.(*Copy); ok && c.state == copySent {
				s.sent(c, id, n)
			}
		})
	})
}

// Held examines messages that a receiver has taken in an open transaction. The caller holds the lock of its connection.
func (s *Search) Held(h HeldCopy) { s.sent(h.c, h.id, h.n) }

func (s *Search) unsent(to *Sender) {
	examine := func(c *Copy) { s.Part(c.d, int(c.first), int(c.n), c.place(StageSending)) }
	if c := to.current; c != nil && c.state != copyCut {
		examine(c)
	}
	if j := to.journal; j != nil {
		for _, suspect := range j.deferred {
			examine(suspect.c)
		}
	}
	to.take()
	for _, queued := range to.taken[to.next:] {
		examine(queued.c)
	}
}

func (s *Search) sent(c *Copy, id amqp.DeliveryNumber, n int) {
	switch place := c.place(StageAtReceiver); {
	case c.concluded: // only its settlement is missing
	case c.keep == settle.KeepNot:
		s.unidentified(c.d, n, place)
	default:
		s.Part(c.d, int(c.first)+int(id.Sub(c.id)), n, place)
	}
}

// place describes where c is. The argument is its stage if it goes to a client.
func (c *Copy) place(stage Stage) Sighting {
	if c.to.peer.Router {
		stage = StageForwarded
	}
	return Sighting{Stage: stage, At: c.boundAddress(), Link: c.to}
}

// Search examines the copy of the message, if there is one.
func (r *Reserve) Search(s *Search, place Sighting) {
	if r.copy != nil {
		s.Remaining(r.copy, place)
	}
}
