package problems

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"sluice/router/address"
	"sluice/router/control/config"
	"sluice/router/control/measure"
)

// A Mismatch describes a receiver that expects its address to have another distribution than it has.
type Mismatch struct {
	Address      string
	Expects      string              // the expectation in words, such as "a topic"; empty if there is no mismatch
	Distribution config.Distribution // the distribution that would meet the expectation
	Wildcard     bool                // the only evidence is a wildcard in the name, which ordinary addresses may have too
}

// wrongDistributions finds the addresses that have a pending change, or a receiver that expects another distribution. It
// returns at most one finding for each address.
func wrongDistributions(s *Snapshot) (list []finding) {
	seen := make(map[string]bool)
	add := func(key string, describe func() measure.Problem) {
		if !seen[key] {
			seen[key] = true
			list = append(list, finding{key: key, describe: describe})
		}
	}
	byName := func(a, b PendingChange) int { return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.Key, b.Key)) }
	for _, c := range slices.SortedFunc(slices.Values(s.PendingChanges), byName) {
		add("M0"+c.Name, c.problem)
	}
	for i := range s.Suspects {
		l := &s.Suspects[i]
		if l.Mismatch.Expects == "" || (l.Mismatch.Wildcard && !s.HasTopics) {
			continue
		}
		if misspelled, _ := s.misspelled(l); !misspelled {
			add(l.Key, func() measure.Problem { return s.mismatch(l) })
		}
	}
	return list
}

// literalGrace is the grace period for a receiver whose address contains * or #. A message that arrives in this time shows
// that the name is meant literally.
func literalGrace(*Snapshot) time.Duration { return 15 * time.Second }

// wildcardsWithoutTopics finds the receivers with a wildcard address that have received no message, in a mesh without topic
// sections. It skips a standalone router, which also sees the senders and gives this advice in the problem about them.
func wildcardsWithoutTopics(s *Snapshot) []finding {
	if s.HasTopics || !s.meshed() || len(s.PendingChanges) > 0 {
		return nil
	}
	test := func(l *Suspect) (key string, certain bool) {
		if misspelled, _ := s.misspelled(l); l.Mismatch.Wildcard && !misspelled {
			key = l.Key
		}
		return key, false
	}
	return s.mistakes(test, s.mismatch)
}

// problem describes a pending change. The text names no router, because every router that has the address reports the
// change, and one command completes it at all of them.
func (c PendingChange) problem() measure.Problem {
	return measure.Problem{
		Type: "router.address", Entity: c.Key, Name: c.Name, Cause: causeOf("pending", c.Name),
		Text:    fmt.Sprintf("address %q is in use, so its change of %s is pending", Short(c.Name), c.Differences),
		Advice:  "Its links must attach again. Once all routers have the new settings, complete all pending changes",
		Command: "sluice manage reattach",
	}
}

func (s *Snapshot) mismatch(l *Suspect) measure.Problem {
	m := l.Mismatch
	remedy := "Give"
	if m.Wildcard && s.HasTopics {
		remedy = "Use a pattern within one topic section. Or give"
	}
	p := measure.Problem{
		Type: "router.address", Entity: l.Key, Name: m.Address, Peers: []string{l.Peer.Name},
		Text: fmt.Sprintf("%s expects %s at %q, but the address has another distribution at router %s",
			Short(l.Peer.Name), m.Expects, Short(m.Address), s.ID),
		Advice:  fmt.Sprintf("%s every router %s, and reconnect its clients", remedy, addressSection(m.Address, m.Distribution)),
		Command: s.here(seeSections),
	}
	if advice := s.queueAdvice(m.Address); advice != "" {
		p.Heading = fmt.Sprintf("Subscription %q covers a queue", measure.Cut(m.Address, maxHeadingName))
		p.Advice = advice
	}
	p.Advice += ". See the present sections"
	return p
}

// queueAdvice returns the advice that must replace addressSection if that section would cover a work queue or waypoint, whose
// messages a topic would accept and discard. Otherwise it returns "".
func (s *Snapshot) queueAdvice(name string) string {
	_, covered := sectionFor(name)
	queue := s.Directory.Queue(covered)
	if queue == "" {
		return ""
	}
	return fmt.Sprintf("The address section %q is for queues, which have no wildcards or subscriptions. "+
		"Use the plain address of each queue, or a topic outside that section", Short(queue))
}

// addressSection describes the configuration that gives an address or pattern a distribution. Callers ask queueAdvice first.
// The caution remains for the queues that this router has no section for.
func addressSection(name string, d config.Distribution) string {
	caution := ""
	if d == config.Topic {
		caution = " (it must cover no queue, since a topic discards what has no receiver)"
	}
	if attribute, _ := sectionFor(name); attribute != "" {
		return fmt.Sprintf("an address section with %s and distribution: %v%s", attribute, d, caution)
	}
	return fmt.Sprintf("an address section for it with distribution: %v%s", d, caution)
}

// sectionFor returns the attribute with which a section covers an address or pattern, and all that the section then covers. A
// name that is long, or no valid pattern, is covered by its leading words. The attribute is empty if there are no such words.
func sectionFor(name string) (attribute string, covered address.Pattern) {
	key := "pattern"
	parse := address.ParsePattern
	for text := name; text != ""; key, parse = "prefix", address.ParsePrefix {
		if p, err := parse(text); err == nil && len(text) <= MaxName && utf8.ValidString(text) {
			return key + ": " + config.Quote(text), p
		}
		text = text[:max(strings.LastIndexAny(text[:min(len(text), MaxName+1)], "./"), 0)]
	}
	covered, _ = address.ParsePattern(name)
	return "", covered
}
