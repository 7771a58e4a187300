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
		sentences = append(sentences, s.whyUnread(d.To, Count(unread.DeadLetters, "dead letter")))
	}
	for i, sentence := range sentences[1:] {
		sentences[i+1] = strings.ToUpper(sentence[:1]) + sentence[1:]
	}
	p.Text = strings.Join(sentences, ". ")
	if d.Worker == nil {
		s.nameFailedWorker(&p)
	}
	p.Advice = "Fix the worker, or correct the jobs"
	if d.Count > 0 && !strings.HasPrefix(d.Cause, "was rejected") {
		p.Advice = "Check the workers, and the queue's retrySeconds and the jobs' ttl"
	}
	p.Advice += fmt.Sprintf(". Keep a reader running on %q, and submit its jobs again with sluice send --resubmit. See the outcomes", Short(d.To))
	return p
}

// whyUnread returns a sentence about the dead letters that wait at an address. It blames a missing reader only if nothing else keeps
// them from one.
func (s *Snapshot) whyUnread(name, letters string) string {
	held := fmt.Sprintf("%q holds %s at router %s", Short(name), letters, s.ID)
	switch refused := s.refusedReceiver(name); {
	case s.forbids(name):
		return fmt.Sprintf("the address %s, because %s", held, s.uplinkRefusalText(name))
	case s.NoUplink:
		return fmt.Sprintf("the address %s, which has no uplink", held)
	case refused != nil:
		return fmt.Sprintf("the address %s, which does not let %s receive from it%s", held, refusedPeer(refused), refusalCause(refused))
	}
	return fmt.Sprintf("nobody receives from %q, so it holds %s at router %s", Short(name), letters, s.ID)
}

// nameFailedWorker adds to a problem about given-up jobs the last worker of this router that has failed a job of that queue.
func (s *Snapshot) nameFailedWorker(p *measure.Problem) {
	w, known := s.FailedWorkers[p.Name]
	if !known {
		return
	}
	p.Peers = []string{cmp.Or(w.Container, w.User)}
	p.Text += fmt.Sprintf(". The last worker to fail a job at router %s was %s", s.ID, partyText(w))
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
