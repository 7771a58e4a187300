package problems

import (
	"cmp"
	"fmt"
	"slices"

	"sluice/router/control/measure"
)

// streamProblems has the texts for each cause for which a streamed message can wait. Other causes are not reported here:
// such a message either blocks no other message, or waits for a condition that is reported as a problem of its own.
var streamProblems = map[string]struct {
	text, peer      string // the peer's name replaces the %s in text; the field peer is used if no name is known
	advice, command string
}{
	"sender": {"%s to send the rest", "its sender",
		"Check the sender, which keeps the receivers from other messages meanwhile. See its link", seeStuckLinks},
	"gathering": {"%s to send the rest", "its sender",
		"Receivers get the message only when it is complete. If they must read it while it is being sent, use an address with " +
			"wholeBytes: 0. Otherwise check the sender. See its link", seeStuckLinks},
	"session": {"room in the session of %s, which its other links have filled", "its sender",
		"Send large messages on separate sessions. See the links that wait", seeStuckLinks},
	"credit": {"credit from %s", "a receiver",
		"Have a receiver grant credit, or start another one. See the receivers", seeLinks},
	"slow-receiver": {"%s to read more", "a receiver",
		"Fix or disconnect that receiver. See its connection", seeStuckLinks},
	"earlier-message": {"an earlier large message to reach %s", "the receivers",
		"See what that message waits for", seeStuckLinks},
	"stream-link": {"a free stream link to %s", "the next router",
		"Send fewer large messages at once. See what the others wait for", seeStuckLinks},
	"slow-router": {"%s to take more", "the next router",
		"The cause is among the problems of that router, unless it has stopped answering", seeMeshProblems},
	"next-routers": {"%s to find receivers that are ready", "the next routers",
		"The cause is among the problems of that router, unless it has stopped answering", seeMeshProblems},
	"order": {"%s to agree on its order", "the other routers",
		"See whether a router has stopped answering", seeMeshProblems},
}

// reportsStream reports whether this router should report the link's streamed message as stalled. If the message comes from
// another router and the cause lies upstream, an earlier router reports it.
func (l *Link) reportsStream() bool {
	w := l.Stream
	if w == nil || w.StalledSince.IsZero() || (w.Cause == "gathering" && !w.Whole) {
		return false
	}
	_, known := streamProblems[w.Cause]
	upstream := w.Cause == "sender" || w.Cause == "gathering" || (w.Cause == "order" && w.Peer == nil)
	return known && (!upstream || !l.Peer.Router)
}

// stalledStreams finds large messages that make no progress, grouped by the cause of their wait.
func stalledStreams(s *Snapshot) (list []finding) {
	noReceiver := make(map[string]bool) // noReceivers reports these addresses
	for i := range s.Blocked {
		noReceiver[s.Blocked[i].Key] = !s.Blocked[i].Full
	}
	groups := groupBy(s.Links, func(l *Link) (StreamWait, bool) {
		if !l.reportsStream() || (l.Stream.Cause == "credit" && noReceiver[l.Stream.Key]) {
			return StreamWait{}, false
		}
		return l.Stream.StreamWait, true
	})
	for _, group := range groups {
		oldest := slices.MinFunc(group, func(a, b *Link) int {
			return a.Stream.StalledSince.Compare(b.Stream.StalledSince)
		})
		w := oldest.Stream
		key := w.Cause + "/" + w.Key
		if w.Peer != nil {
			key = w.Peer.key() + "/" + key
		}
		describe := func() measure.Problem { return s.stalledStream(oldest, len(group)) }
		list = append(list, finding{key: key, since: w.StalledSince, describe: describe})
	}
	return sortedByKey(list)
}

func (s *Snapshot) stalledStream(oldest *Link, count int) measure.Problem {
	w := oldest.Stream
	words, name := streamProblems[w.Cause], AddressText(w.Key)
	p := measure.Problem{
		Type: "router.link", Entity: fmt.Sprint(oldest.ID), Name: name, Advice: words.advice, Command: words.command,
	}
	peer := words.peer
	if w.Peer != nil {
		peer = Short(cmp.Or(w.Peer.Name, w.Peer.Host))
		p.Peers = []string{peer}
	}
	subject := "a large message from " + Short(cmp.Or(oldest.Peer.Name, oldest.Peer.Host))
	verb := "waits"
	if count > 1 {
		subject = Count(count, "large message")
		verb = "wait"
	}
	if name != "" {
		subject += fmt.Sprintf(" to %q", Short(name))
	}
	p.Text = fmt.Sprintf("%s %s at router %s for %s", subject, verb, s.ID, fmt.Sprintf(words.text, peer))
	if name != "" && (p.Command == seeMeshProblems || w.Cause == "credit") { // a problem of the receivers may explain it
		p.Cause = backlogCause(name)
	}
	if p.Command != seeMeshProblems {
		p.Command = s.here(p.Command)
	}
	return p
}
