package live

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"sluice/links"
	"sluice/router/address"
	"sluice/router/control/config"
	"sluice/router/control/measure"
	"sluice/router/forward"
	"sluice/router/internal/addressing/spelling"
	"sluice/router/internal/addressing/subscription"
)

// maxAdvised is the most bytes of an address or filter that advice spells out. A part of one would be wrong.
const maxAdvised = 300

// A suspect is a link of a client whose attach may not say what was meant. Whether that is a problem is
// decided each time, because it depends on the configuration and on the messages that the link has got.
type suspect struct {
	link     *knownLink // set when the link has a record
	in       bool
	tenant   string
	written  string // the address, as the client knows it
	mismatch mismatch
	hint     links.Hint
}

// suspectOf returns nil for an ordinary link. It is called under the lock of the link's connection.
func (st *State) suspectOf(k *knownLink) *suspect {
	link, ok := k.link.(links.Link)
	if !ok {
		return nil
	}
	info := link.Status().Info
	if info == nil || info.Class != links.Endpoint || k.other != nil {
		return nil
	}
	s := suspect{in: k.in, tenant: string(k.conn.Handler.Tenant)}
	s.mismatch = st.mismatchOf(info, s.tenant)
	if info.Hint != nil {
		s.hint = *info.Hint
	}
	if k.conn.Role != config.RoleRouteContainer && strings.HasPrefix(info.Key, "M0") {
		s.written = cmp.Or(s.hint.Source, strings.TrimPrefix(info.Address, s.tenant))
	}
	if s.mismatch.expects == "" && s.hint.Wrong == "" && s.translate(func(string) bool { return true }).Why == "" {
		return nil
	}
	return new(s)
}

func (s *suspect) translate(isTopic func(string) bool) spelling.Translation {
	if s.in {
		return spelling.TranslateTarget(s.written, isTopic)
	}
	return spelling.Translate(s.written, isTopic)
}

// served reports whether the link is a receiver that has got a message.
func (s *suspect) served() bool { return !s.link.in && s.link.moved > 0 }

// treatment returns the configuration of an address, and whether a section covers it.
func (st *State) treatment(name string) (t forward.Treatment, explicit bool) {
	if st.Rules == nil {
		return t, false
	}
	return st.Rules.Explicit(address.Parse(name, address.Identity{}))
}

// topicsOf returns a test for the topics of a tenant.
func (st *State) topicsOf(tenant string) func(string) bool {
	return func(name string) bool {
		t, _ := st.treatment(tenant + name)
		return t.Topic
	}
}

// suspects reports the links that need another spelling, filter or distribution. It is called with looking held.
func (f *finding) suspects() {
	all := slices.SortedFunc(maps.Values(f.seen.suspects), func(a, b *suspect) int { return cmp.Compare(a.link.id, b.link.id) })
	f.filterMistakes(all)
	f.mismatches(f.wrongSpellings(all))
}

// unserved returns the first suspect of each key, except for keys with which a receiver has got a message.
// Suspects whose mistake is certain count as unserved, and those without a key are left out.
func unserved(all []*suspect, judge func(*suspect) (key string, certain bool)) (first []*suspect, keys []string) {
	byKey, served := make(map[string]*suspect), make(map[string]bool)
	for _, s := range all {
		key, certain := judge(s)
		if key != "" && byKey[key] == nil {
			byKey[key], keys = s, append(keys, key)
		}
		served[key] = served[key] || s.served() && !certain
	}
	keys = slices.DeleteFunc(keys, func(key string) bool { return served[key] })
	for _, key := range keys {
		first = append(first, byKey[key])
	}
	return first, keys
}

// addEach adds a problem of one kind for each suspect, up to the limit.
func (f *finding) addEach(kind measure.ProblemKind, suspects []*suspect, keys []string, others string, describe func(s *suspect, client string) measure.Problem) {
	for i, s := range suspects[:min(len(suspects), mostProblems)] {
		client := s.link.conn.name()
		p := describe(s, told(client))
		p.Kind, p.Type, p.Entity, p.Key, p.Peers, p.Since = kind, "router.address", s.link.address, keys[i], []string{client}, f.began(kind, keys[i], 0)
		f.add(p)
	}
	if n := len(suspects) - mostProblems; n > 0 {
		f.others(kind, n, f.began(kind, "", 0), others+" at router "+f.Router.ID, "sluice stat links")
	}
}

func (f *finding) filterMistakes(all []*suspect) {
	suspects, keys := unserved(all, func(s *suspect) (string, bool) {
		if s.hint.Wrong == "" {
			return "", false
		}
		return s.link.address + "/" + digest(s.hint.Wrong), s.hint.Certain
	})
	f.addEach(measure.FilterMistake, suspects, keys, "other filters have a likely mistake", func(s *suspect, client string) measure.Problem {
		name := addressText(s.link.address)
		if spec, hidden := subscription.ParseKey(s.link.address); hidden {
			name = spec.Source()
		}
		p := measure.Problem{
			Name: name, Advice: "Correct the filter. See the subscriptions", Command: "sluice stat subscriptions",
			Text: fmt.Sprintf("the filter of %s for %q at router %s has a likely mistake: %s %s", client, told(name), f.Router.ID, told(s.hint.Wrong), s.hint.Why),
		}
		if right := s.hint.Right; right != "" && len(right) <= maxAdvised && !strings.ContainsFunc(right, func(c rune) bool { return !strconv.IsPrint(c) }) {
			p.Advice = "Write " + right + " instead. See the subscriptions"
		}
		return p
	})
}

// misspelled reports whether the translation of a link's address is worth a problem. Certain says that the
// link gets or sends the wrong messages, rather than none.
func (f *finding) misspelled(s *suspect, t *spelling.Translation) (is, certain bool) {
	own, configured := f.treatment(s.tenant + s.written)
	plain := t.Share == "" && !t.Wildcard && !subscription.IsPattern(t.Address)
	switch {
	case t.Why == "":
		return false, false
	case t.LosesWord:
		return true, true
	case s.link.in: // a sender without receivers is a problem already
		return false, false
	case t.Scheme && plain && configured, plain && own.Topic && strings.HasSuffix(s.written, t.Address): // a section is for this spelling
		return false, false
	case t.Topic:
		return true, t.Scheme && plain // its receivers compete
	case t.Wildcard:
		return f.hasTopics(), false
	}
	return f.topicsOf(s.tenant)(t.Address), false
}

// wrongSpellings reports the addresses that are written as for another product, and returns the other suspects.
func (f *finding) wrongSpellings(all []*suspect) (rest []*suspect) {
	suspects, keys := unserved(all, func(s *suspect) (string, bool) {
		t := s.translate(f.topicsOf(s.tenant))
		is, certain := f.misspelled(s, &t)
		if !is {
			rest = append(rest, s)
			return "", false
		}
		return s.tenant + s.written, certain
	})
	f.addEach(measure.WrongSpelling, suspects, keys, "other addresses are spelled as for another product", func(s *suspect, client string) measure.Problem {
		t := s.translate(f.topicsOf(s.tenant))
		return measure.Problem{
			Name:   s.tenant + s.written,
			Text:   fmt.Sprintf("%s uses another product's spelling in %q at router %s: %s", client, told(s.written), f.Router.ID, t.Why),
			Advice: f.respell(s.tenant, &t) + ". See the address sections", Command: "sluice stat config-addresses",
		}
	})
	return rest
}

// respell is the advice for a translation.
func (f *finding) respell(tenant string, t *spelling.Translation) string {
	advice := `Use a spelling from "sluice guide subscriptions"`
	if right := t.String(); len(right) <= maxAdvised {
		advice = fmt.Sprintf("Write %q instead", right)
	}
	switch {
	case t.List:
		advice += ", with another link for each other topic"
	case t.Scheme && subscription.IsPattern(t.Address):
		advice += ", and remove the scheme in senders too"
	case t.Scheme:
		advice += ", in senders and receivers"
	}
	if (t.Topic || t.Wildcard) && !f.topicsOf(tenant)(t.Address) {
		advice += ", and give every router " + addressSection(tenant+t.Address, config.Topic)
	}
	return advice
}

// spellingAdvice is for an address without receivers. It is empty unless the spelling of the address, or that
// of a receiver, explains it. It is called with looking held.
func (f *finding) spellingAdvice(name string) (advice string) {
	if t := spelling.TranslateTarget(name, f.topicsOf("")); t.Why != "" && (t.Topic || f.hasReceivers(t.Address) || f.topicsOf("")(t.Address)) {
		return "The address has another product's spelling: " + t.Why + ". " + f.respell("", &t)
	}
	for _, scheme := range spelling.Schemes {
		if f.hasReceivers(scheme + name) {
			return fmt.Sprintf("The receivers of %q are at another address, because %s is part of its name. Remove that", told(scheme+name), scheme)
		}
	}
	for _, s := range f.unmatchedWildcards() {
		if spec := (subscription.Spec{Tenant: s.tenant, Address: s.Address}); !spec.Matches(name) {
			continue
		}
		if s.Why != "" {
			return fmt.Sprintf("The receiver at %q has another product's spelling: %s. %s", told(s.written), s.Why, f.respell(s.tenant, &s.Translation))
		}
		return fmt.Sprintf("Start a receiver. The one at %q needs %s for its wildcard", told(s.written), addressSection(s.tenant+s.Address, config.Topic))
	}
	return ""
}

func (f *finding) hasReceivers(name string) bool {
	a := f.addressOf("M0" + name)
	return a != nil && a.Gate() != links.GateClosed
}

// An unmatchedWildcard is a local receiver whose pattern is taken as plain text.
type unmatchedWildcard struct {
	*suspect
	spelling.Translation
}

// unmatchedWildcards lists them once for all addresses, in a fixed order.
func (f *finding) unmatchedWildcards() []unmatchedWildcard {
	if f.wildcards != nil {
		return f.wildcards
	}
	f.wildcards = []unmatchedWildcard{}
	for _, s := range f.seen.suspects {
		if t := s.translate(f.topicsOf(s.tenant)); !s.link.in && (s.mismatch.wildcard || t.Wildcard) {
			t.Address = address.Trim(t.Address)
			f.wildcards = append(f.wildcards, unmatchedWildcard{s, t})
		}
	}
	slices.SortFunc(f.wildcards, func(a, b unmatchedWildcard) int { return cmp.Compare(a.link.id, b.link.id) })
	return f.wildcards
}
