package problems

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"sluice/router/control/measure"
)

// A queue's dead letters are one cause. The routers that have moved them and the routers of the workers each report their part of
// it. The problems that would only repeat it get the same cause: the rejections, the given-up jobs, and the missing reader.

func deadLettersCause(queue string) string { return causeOf("dead-letters", queue) }

func deadLetters(s *Snapshot) (list []finding) {
	for i := range s.DeadLetters {
		d := &s.DeadLetters[i]
		list = append(list, finding{key: d.Queue, describe: func() measure.Problem { return s.deadLettersOf(d) }})
	}
	return sortedByKey(list)
}

func (s *Snapshot) deadLettersOf(d *DeadLetters) measure.Problem {
	p := measure.Problem{
		Type: "router.address", Entity: d.Key, Name: d.Queue, Partial: true,
		Cause: deadLettersCause(d.Queue), Explains: []string{failingCause(d.Queue)},
		Command: withPattern(seeTraffic, d.Queue),
	}
	if s.meshed() {
		p.Command += " --all"
	}
	var sentences []string
	if d.Count > 0 {
		sentences = append(sentences, fmt.Sprintf("router %s has moved %s of %q to %q; the last one %s",
			s.ID, Count(d.Count, "job"), Short(d.Queue), Short(d.To), d.Cause))
	}
	if w := d.Worker; w != nil {
		p.Peers = []string{cmp.Or(w.Container, w.User)}
		text := fmt.Sprintf("the worker %s at router %s has rejected a job of %q", partyText(*w), s.ID, Short(d.Queue))
		if w.Error != "" {
			text += " with " + errorText(w.Error)
		}
		sentences = append(sentences, text)
	}
	if unread := s.unreadAt(d.To); unread != nil && d.Count > 0 {
		p.Waiting = unread.DeadLetters
		sentences = append(sentences, fmt.Sprintf("nobody receives from %q, so it holds %s at router %s",
			Short(d.To), Count(unread.DeadLetters, "dead letter"), s.ID))
	}
	for i, sentence := range sentences[1:] {
		sentences[i+1] = strings.ToUpper(sentence[:1]) + sentence[1:]
	}
	p.Text = strings.Join(sentences, ". ")
	p.Advice = "Fix the worker, or correct the jobs"
	if d.Count > 0 && !strings.HasPrefix(d.Cause, "was rejected") {
		p.Advice = "Check the workers, and the queue's retrySeconds and the jobs' ttl"
	}
	p.Advice += fmt.Sprintf(". Keep a reader running on %q, and submit its jobs again with sluice send --resubmit. See the outcomes", Short(d.To))
	return p
}

// unreadAt returns the address with this name if dead letters wait there because it has no receiver, and otherwise nil.
func (s *Snapshot) unreadAt(name string) *BlockedAddress {
	i := slices.IndexFunc(s.Blocked, func(a BlockedAddress) bool { return a.Unread && AddressText(a.Key) == name })
	if i < 0 {
		return nil
	}
	return &s.Blocked[i]
}

// reportsDeadLetters reports whether this router has the problem dead-letters for a queue.
func (s *Snapshot) reportsDeadLetters(queue string) bool {
	return slices.ContainsFunc(s.DeadLetters, func(d DeadLetters) bool { return d.Queue == queue })
}

// deferToDeadLetters gives the problem of an address without receivers the cause of the dead letters that wait there, unless other
// messages or senders wait too.
func (s *Snapshot) deferToDeadLetters(a *BlockedAddress, p *measure.Problem) {
	i := slices.IndexFunc(s.DeadLetters, func(d DeadLetters) bool { return d.Count > 0 && d.To == p.Name })
	if i < 0 || !a.Unread || a.DeadLetters < a.Waiting || a.waitingSenders() > 0 {
		return
	}
	p.Cause = deadLettersCause(s.DeadLetters[i].Queue)
	p.Waiting = 0 // the problem dead-letters counts them
	p.Partial = false
}
