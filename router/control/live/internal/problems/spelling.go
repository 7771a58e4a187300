package problems

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"sluice/router/address"
	"sluice/router/address/spelling"
	"sluice/router/address/subscription"
	"sluice/router/control/config"
	"sluice/router/control/measure"
)

// A Suspect is a client's receiver whose address or filter may contain a mistake. Whether that is a problem is decided anew
// for each snapshot, because it depends on the configuration and on whether the link has received messages.
type Suspect struct {
	Link     uint64
	Peer     *Peer
	Key      string // of its address
	Tenant   string
	Written  string // the address, as the client knows it
	Served   bool   // it has received a message
	Mismatch Mismatch
	Filter   FilterHint
	Missed   *MissedRoute // nil unless the receiver waits in vain at ADDRESS::QUEUE, and ADDRESS has a link route
}

// A MissedRoute describes the link route of ADDRESS, which does not cover the name ADDRESS::QUEUE.
type MissedRoute struct {
	Address  string
	Sections []config.LinkRoute // the sections that lead to a broker; empty if only other routers have them
}

// A FilterHint is a likely mistake in a filter.
type FilterHint struct {
	// Wrong is a part of the filter, Why says how it is read, and Right is what to write instead.
	Wrong, Why, Right string
	Certain           bool // the result of Wrong is the same for all messages
}

// Harmless reports whether the link is no problem under any configuration.
func (l *Suspect) Harmless() bool {
	if l.Mismatch.Expects != "" || l.Filter.Wrong != "" || strings.Contains(l.Written, "::") {
		return false
	}
	if subscription.IsImplicitKey(l.Key) && strings.HasPrefix(l.Written, "$share/") { // the subscription's name may be missing
		return false
	}
	return spelling.Translate(l.Written, func(string) bool { return true }).Why == ""
}

func (s *Snapshot) isTopic(name string) bool {
	topic, _ := s.Directory.Section(name)
	return topic
}

func (s *Snapshot) translate(l *Suspect) spelling.Translation {
	return spelling.Translate(l.Written, func(name string) bool { return s.isTopic(l.Tenant + name) })
}

// A mistakeTest returns a key that identifies a suspect's mistake, or "" if the suspect has none. The result certain says
// that it is a mistake even if the link receives messages.
type mistakeTest func(*Suspect) (key string, certain bool)

// mistakes returns one finding for each mistake that test finds, describing the first suspect that has it. It leaves out a
// mistake that is not certain if a suspect with that mistake has received a message.
func (s *Snapshot) mistakes(test mistakeTest, describe func(*Suspect) measure.Problem) (list []finding) {
	disproved := make(map[string]bool)
	for i := range s.Suspects {
		l := &s.Suspects[i]
		key, certain := test(l)
		if _, seen := disproved[key]; key != "" && !seen {
			list = append(list, finding{key: key, describe: func() measure.Problem { return describe(l) }})
		}
		disproved[key] = disproved[key] || (l.Served && !certain)
	}
	return slices.DeleteFunc(list, func(f finding) bool { return disproved[f.key] })
}

func filterMistakes(s *Snapshot) []finding {
	test := func(l *Suspect) (string, bool) {
		if l.Filter.Wrong == "" {
			return "", false
		}
		return l.Key + "/" + Digest(l.Filter.Wrong), l.Filter.Certain
	}
	return s.mistakes(test, func(l *Suspect) measure.Problem {
		p := aboutAddress(l.Key, l.Peer)
		p.Name = topicText(l.Key)
		p.Text = fmt.Sprintf("the filter of %s for %q at router %s has a likely mistake: %s %s",
			Short(l.Peer.Name), Short(p.Name), s.ID, Short(l.Filter.Wrong), l.Filter.Why)
		p.Advice, p.Command = "Correct the filter. See the subscriptions", s.here(seeSubscriptions)
		right := l.Filter.Right
		printable := !strings.ContainsFunc(right, func(c rune) bool { return !strconv.IsPrint(c) })
		if right != "" && len(right) <= maxAdvised && printable {
			p.Advice = "Write " + right + " instead. See the subscriptions"
		}
		return p
	})
}

// misspelled reports whether a link's address is written in another product's syntax in a way that should be reported. The
// result certain says that the link gets the wrong messages, rather than none.
func (s *Snapshot) misspelled(l *Suspect) (is, certain bool) {
	t := s.translate(l)
	if t.Why == "" {
		return false, false
	}
	topic, configured := s.Directory.Section(l.Tenant + l.Written)
	plain := t.Share == "" && !t.Wildcard && !subscription.IsPattern(t.Address)
	switch {
	case t.LosesWord:
		return true, true
	case plain && t.Scheme && configured, plain && topic && strings.HasSuffix(l.Written, t.Address):
		return false, false // an address section covers this spelling
	case t.Topic:
		return true, t.Scheme && plain // its receivers compete
	case t.Options:
		return true, false
	case t.Wildcard:
		return s.HasTopics, false
	}
	return s.isTopic(l.Tenant + t.Address), false
}

// wrongSpellings finds the addresses that are written as for another product.
func wrongSpellings(s *Snapshot) []finding {
	test := func(l *Suspect) (string, bool) {
		if is, certain := s.misspelled(l); is {
			return l.Tenant + l.Written, certain
		}
		return "", false
	}
	return s.mistakes(test, func(l *Suspect) measure.Problem {
		t := s.translate(l)
		p := aboutAddress(l.Key, l.Peer)
		p.Name = l.Tenant + l.Written
		p.Text = fmt.Sprintf("%s uses another product's spelling in %q at router %s: %s",
			Short(l.Peer.Name), Short(l.Written), s.ID, t.Why)
		p.Advice, p.Command = s.respell(l.Tenant, &t)+s.keepScheme(p.Name, &t)+". See the address sections", s.here(seeSections)
		return p
	})
}

// missedRoutes finds the receivers that name a broker's queue as ADDRESS::QUEUE, which the router takes for an ordinary address.
func missedRoutes(s *Snapshot) []finding {
	test := func(l *Suspect) (key string, certain bool) {
		if misspelled, _ := s.misspelled(l); l.Missed != nil && !misspelled {
			key = l.Key
		}
		return key, false
	}
	return s.mistakes(test, func(l *Suspect) measure.Problem {
		p := aboutAddress(l.Key, l.Peer)
		p.Text = fmt.Sprintf("%s has received nothing from %q at router %s, which is an ordinary address: the link route for %q does not cover it",
			Short(l.Peer.Name), Short(p.Name), s.ID, Short(l.Missed.Address))
		p.Advice, p.Command = l.Missed.advice(p.Name), s.here(seeLinkRoutes)
		if s.meshed() {
			p.Advice += ". Repeat it on the other routers, without connection and containerId"
		}
		p.Advice += ". Then reconnect the receiver. See the link routes"
		if len(l.Missed.Sections) == 0 {
			p.Command = seeLinkRoutes + " --all"
		}
		return p
	})
}

// advice spells out the linkRoute sections that lead the receivers of exactly this name to the same brokers.
func (m *MissedRoute) advice(name string) string {
	if _, err := address.ParsePattern(name); err != nil || len(name) > maxAdvised || !utf8.ValidString(name) {
		return "Add a linkRoute section with direction: out that covers the whole name"
	}
	start := "{pattern: " + config.Quote(name) + ", direction: out"
	if len(m.Sections) == 0 {
		return fmt.Sprintf("At the broker's router, add the linkRoute section %s}, with the connection or containerId "+
			"and any external prefix of the section for %q", start, Short(m.Address))
	}
	var sections []string
	for _, r := range m.Sections {
		section := start
		for _, a := range [][2]string{
			{"connection", r.Connection}, {"containerId", r.ContainerID},
			{"addExternalPrefix", r.AddExternalPrefix}, {"delExternalPrefix", r.DelExternalPrefix},
		} {
			if a[1] != "" {
				section += ", " + a[0] + ": " + config.Quote(a[1])
			}
		}
		sections = append(sections, section+"}")
	}
	return "Add the linkRoute section " + strings.Join(sections, " and ")
}

// keepScheme returns additional advice for clients that cannot avoid writing topic://NAME. It returns "" if no address
// section could serve them.
func (s *Snapshot) keepScheme(name string, t *spelling.Translation) string {
	if !strings.EqualFold(name, "topic://"+t.Address) || t.LosesWord || subscription.IsPattern(name) {
		return ""
	}
	if p, err := address.ParsePrefix(name); err != nil || len(name) > maxAdvised || s.Directory.Queue(p) != "" {
		return ""
	}
	return ". If the clients cannot change, use prefix: " + config.Quote(name) + " in a topic section or link route"
}

// respell returns advice on how to write a translated address in the syntax of sluice.
func (s *Snapshot) respell(tenant string, t *spelling.Translation) string {
	advice := `Use a spelling from "sluice guide subscriptions"`
	if right := t.String(); len(right) <= maxAdvised {
		advice = fmt.Sprintf("Write %q instead", right)
	}
	switch {
	case t.List:
		advice += ", with another link for each other topic"
	case t.Options:
		advice += ", or use a link route to a broker that knows these options"
	case t.Scheme && subscription.IsPattern(t.Address):
		advice += ", and remove the scheme in senders too"
	case t.Scheme:
		advice += ", in senders and receivers"
	}
	if name := tenant + t.Address; (t.Topic || t.Wildcard) && !s.isTopic(name) {
		return cmp.Or(s.queueAdvice(name), advice+", and give every router "+addressSection(name, config.Topic))
	}
	return advice
}

// spellingAdvice returns advice for an address without receivers, if the spelling of that address or of a receiver's address
// explains why it has none. Otherwise it returns "".
func (s *Snapshot) spellingAdvice(name string, wildcards []unmatchedWildcard) string {
	if t := spelling.TranslateTarget(name, s.isTopic); t.Why != "" {
		_, configured := s.Directory.Section(name)
		if (t.Topic && !configured) || s.Directory.HasReceivers(t.Address) || s.isTopic(t.Address) {
			return "The address has another product's spelling: " + t.Why + ". " + s.respell("", &t) + s.keepScheme(name, &t)
		}
	}
	for _, scheme := range spelling.Schemes {
		if s.Directory.HasReceivers(scheme + name) {
			return fmt.Sprintf("The receivers of %q are at another address, because %s is part of its name. Remove that prefix from the receivers' address",
				Short(scheme+name), scheme)
		}
	}
	for _, w := range wildcards {
		if spec := (subscription.Spec{Tenant: w.Tenant, Address: w.Address}); !spec.Matches(name) {
			continue
		}
		if w.Why != "" {
			return fmt.Sprintf("The receiver at %q has another product's spelling: %s. %s",
				Short(w.Written), w.Why, s.respell(w.Tenant, &w.Translation))
		}
		if advice := s.queueAdvice(w.Tenant + w.Address); advice != "" {
			return fmt.Sprintf("The receiver at %q gets nothing. %s", Short(w.Written), advice)
		}
		return fmt.Sprintf("Start a receiver. The existing receiver at %q needs %s for its wildcard to work",
			Short(w.Written), addressSection(w.Tenant+w.Address, config.Topic))
	}
	return ""
}

// An unmatchedWildcard is a local receiver whose pattern is taken as plain text.
type unmatchedWildcard struct {
	*Suspect
	spelling.Translation
}

func (s *Snapshot) unmatchedWildcards() (list []unmatchedWildcard) {
	for i := range s.Suspects {
		l := &s.Suspects[i]
		if t := s.translate(l); l.Mismatch.Wildcard || t.Wildcard {
			t.Address = address.Trim(t.Address)
			list = append(list, unmatchedWildcard{l, t})
		}
	}
	return list
}
