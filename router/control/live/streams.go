package live

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"sluice/amqp/clock"
	"sluice/links"
	"sluice/router/control/measure"
	"sluice/router/forward"
)

// The values of links.StreamWait.Cause that are told apart here.
const (
	streamSender    = "sender"
	streamGathering = "gathering"
	streamSession   = "session"
	streamReceiver  = "slow-receiver"
	streamEarlier   = "earlier-message"
	streamOrder     = "order"
	streamCredit    = "credit"
	streamMemory    = "memory"
)

const (
	seeLinks    = "sluice stat links --stuck"
	seeProblems = "sluice stat problems"
)

// streamProblems has the words for each cause. A stream with another cause is in nobody's way, or waits for
// something that is a problem of its own.
var streamProblems = map[string]struct {
	text, peer      string // peer stands for the %s in text if none is known
	advice, command string
}{
	streamSender: {"%s to send the rest", "its sender",
		"Check the sender, which keeps the receivers from other messages meanwhile. See its link", seeLinks},
	streamSession: {"room in the session of %s, which its other links have filled", "its sender",
		"Send large messages on separate sessions. See the links that wait", seeLinks},
	streamCredit: {"credit from %s", "a receiver",
		"Have a receiver grant credit, or start another one. See the receivers", "sluice stat links"},
	streamReceiver: {"%s to read more", "a receiver",
		"Fix or disconnect that receiver. See its connection", seeLinks},
	streamEarlier: {"an earlier large message to reach %s", "the receivers",
		"See what that message waits for", seeLinks},
	"stream-link": {"a free stream link to %s", "the next router",
		"Send fewer large messages at once. See what the others wait for", seeLinks},
	"slow-router": {"%s to take more", "the next router",
		"The cause is among the problems of that router, unless it has stopped answering", seeProblems},
	"next-routers": {"%s to find receivers that are ready", "the next routers",
		"The cause is among the problems of that router, unless it has stopped answering", seeProblems},
	streamOrder: {"%s to agree on its order", "the other routers",
		"See whether a router has stopped answering", seeProblems},
}

// A streamWait is a links.StreamWait, completed with what is known of other links.
type streamWait struct {
	cause string
	key   string      // of the address
	peer  *Connection // that it waits for; nil if there is no single one
}

// streamStalled reports whether the link's incomplete message has made no progress for stuckAfter.
func (k *knownLink) streamStalled(now time.Time) bool {
	return k.stream.Since != 0 && now.Sub(clock.Time(k.stream.Since)) >= stuckAfter
}

// streamWaitOf is called with looking held.
func (st *State) streamWaitOf(k *knownLink) streamWait {
	w := streamWait{cause: k.stream.Cause, key: k.key()}
	if a, ok := k.stream.At.(*forward.Address); ok {
		w.key = a.Key
	}
	if out := k.stream.Link; out != nil {
		w.peer = st.connectionOf(out)
	}
	switch out := st.seen.links[k.stream.Link]; {
	case !k.in:
	case w.cause == streamSender || w.cause == streamGathering || w.cause == streamSession:
		if w.peer = k.conn; k.conn.Driver.Paused() { // its bytes are not being read
			w.cause, w.peer = streamMemory, nil
		}
	case w.cause != streamReceiver || out == nil:
	case out.stream.Cause != "": // that link has written all there is of another message
		w.cause, w.peer = streamEarlier, nil
	case out.waits == forCredit:
		w.cause = streamCredit
	}
	return w
}

// connectionOf is called with looking held. The link may have no record, and need not be attached yet.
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

// isProblem reports whether this router tells of a stalled stream. Of causes upstream, an earlier router does.
func (w streamWait) isProblem(k *knownLink) bool {
	_, known := streamProblems[w.cause]
	upstream := w.cause == streamSender || w.cause == streamOrder && w.peer == nil
	return known && (!upstream || k.conn.Peer().Class() == links.Endpoint)
}

// waitingStreams are those that wait for the same.
type waitingStreams struct {
	streamWait
	oldest *knownLink
	count  int
}

func (g *waitingStreams) since() time.Time { return clock.Time(g.oldest.stream.Since) }

// streams finds large messages that make no progress. It is called with looking held.
func (f *finding) streams() {
	groups := make(map[streamWait]*waitingStreams)
	for _, k := range f.seen.active {
		if !k.streamStalled(f.seen.looked) {
			continue
		}
		w := f.streamWaitOf(k)
		if !w.isProblem(k) {
			continue
		}
		if groups[w] == nil {
			groups[w] = &waitingStreams{streamWait: w, oldest: k}
		}
		g := groups[w]
		if g.count++; k.stream.Since < g.oldest.stream.Since {
			g.oldest = k
		}
	}
	all := slices.SortedFunc(maps.Values(groups), func(a, b *waitingStreams) int {
		return cmp.Or(a.since().Compare(b.since()), cmp.Compare(a.oldest.id, b.oldest.id))
	})
	for i, g := range all {
		if i == mostProblems {
			f.others(measure.WaitingStream, len(all)-i, g.since(), "other large messages wait at router "+f.Router.ID, seeLinks)
			break
		}
		f.stream(g)
	}
}

func (f *finding) stream(g *waitingStreams) {
	words, name := streamProblems[g.cause], addressText(g.key)
	p := measure.Problem{
		Kind: measure.WaitingStream, Type: "router.link", Entity: fmt.Sprint(g.oldest.id), Name: name, Key: g.cause + "/" + g.key,
		Since: g.since(), Advice: words.advice, Command: words.command,
	}
	peer := words.peer
	if g.peer != nil {
		peer = told(cmp.Or(g.peer.name(), g.peer.Host))
		p.Peers, p.Key = []string{peer}, fmt.Sprintf("C%d/%s", g.peer.ID, p.Key)
	}
	subject, verb := "a large message from "+told(cmp.Or(g.oldest.conn.name(), g.oldest.conn.Host)), "waits"
	if g.count > 1 {
		subject, verb = number(g.count, "large message"), "wait"
	}
	if name != "" {
		subject += fmt.Sprintf(" to %q", told(name))
	}
	p.Text = fmt.Sprintf("%s %s at router %s for %s", subject, verb, f.Router.ID, fmt.Sprintf(words.text, peer))
	if p.Command == seeProblems { // of other routers
		if p.Command += " --all"; name != "" {
			p.Cause = backlogCause(name)
		}
		f.addForMesh(p)
	} else {
		f.add(p)
	}
}
