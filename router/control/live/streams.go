package live

import (
	"cmp"
	"time"

	"sluice/amqp/clock"
	"sluice/links"
)

// The values of links.StreamWait.Cause that this package distinguishes.
const (
	streamSender    = "sender"
	streamGathering = "gathering"
	streamSession   = "session"
	streamReceiver  = "slow-receiver"
	streamEarlier   = "earlier-message"
	streamCredit    = "credit"
	streamMemory    = "memory"
)

// A streamWait is a links.StreamWait, completed with information about other links.
type streamWait struct {
	cause string
	key   string      // of the address
	peer  *Connection // the connection that the message waits for; nil if there is no single such connection
}

// streamStalled reports whether the link's incomplete message has made no progress for stuckAfter.
func (k *knownLink) streamStalled(now time.Time) bool {
	return k.stream.Since != 0 && now.Sub(clock.Time(k.stream.Since)) >= stuckAfter
}

// streamWaitOf returns the reason why the link's incomplete message waits. It is called with State.looking held.
func (st *State) streamWaitOf(k *knownLink) streamWait {
	w := streamWait{cause: k.stream.Cause, key: cmp.Or(keyAt(k.stream.At), k.key())}
	if out := k.stream.Link; out != nil {
		w.peer = st.connectionOf(out)
	}
	switch out := st.seen.links[k.stream.Link]; {
	case !k.in:
	case w.cause == streamSender || w.cause == streamGathering || w.cause == streamSession:
		w.peer = k.conn
		if k.conn.Driver.Paused() { // its bytes are not being read
			w.cause = streamMemory
			w.peer = nil
		}
	case w.cause != streamReceiver || out == nil:
	case out.stream.Cause != "": // the outgoing link waits for the rest of another message
		w.cause = streamEarlier
		w.peer = nil
	case out.waits == forCredit:
		w.cause = streamCredit
	}
	return w
}

// connectionOf returns the connection of an outgoing link, or nil if the last scan did not see that connection. The link may
// have no record, and need not be attached yet. It is called with State.looking held.
func (st *State) connectionOf(s *links.Sender) *Connection {
	if k := st.seen.links[s]; k != nil {
		return k.conn
	}
	for _, c := range st.seen.connections {
		if c.Driver.Conn() == s.Conn() {
			return c
		}
	}
	return nil
}
