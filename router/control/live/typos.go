package live

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"sluice/router/address"
	"sluice/router/control/measure"
	"sluice/router/forward"
	"sluice/router/internal/addressing/spelling"
	"sluice/router/internal/addressing/subscription"
	"sluice/router/internal/base/quota"
	"sluice/router/table"
)

const (
	// maxUnheard is how many topics without subscribers are checked for typos.
	maxUnheard = 256
	// A dictionary is built from at most maxDictionary addresses, and used for dictionaryAge.
	maxDictionary = 10_000
	dictionaryAge = 15 * time.Second
	// maxComparisons bounds the work with one dictionary, whatever names clients choose.
	maxComparisons = 1 << 20
)

// A dictionary has the addresses and patterns that receivers use.
type dictionary struct {
	built   time.Time
	byWord  map[string][]subscription.Spec
	similar map[string]string // results so far

	comparisons int
}

func (st *State) newDictionary(now time.Time) *dictionary {
	d := &dictionary{built: now, byWord: make(map[string][]subscription.Spec), similar: make(map[string]string)}
	t := st.Shared.Table
	if t.Len()+t.DormantLen() > maxDictionary {
		return d
	}
	add := func(key string) {
		spec, hidden := subscription.ParseKey(key)
		if !hidden {
			spec.Address = publicName(key)
		}
		if len(spec.Address) <= maxTold {
			for _, word := range words(spec.Address) {
				d.byWord[word] = append(d.byWord[word], spec)
			}
		}
	}
	t.All(func(a *forward.Address) {
		if st.received(a) {
			add(a.Key)
		}
	})
	t.AllDormant(func(name address.Address, _ *table.Dormant) { add(name.Key()) })
	return d
}

// received reports whether an address is known to have receivers of its own.
func (st *State) received(a *forward.Address) bool { return a.View().Destinations > st.uplinksOf(a) }

func words(name string) []string {
	return strings.FieldsFunc(name, func(c rune) bool { return c == '.' || c == '/' })
}

// lookUp returns a receiver's address or pattern that name would match but for one typo; the first in alphabetical order.
func (d *dictionary) lookUp(name string) (found string) {
	for _, typed := range words(name) {
		if d.comparisons >= maxComparisons {
			break
		}
		d.comparisons += len(d.byWord)
		for word, specs := range d.byWord {
			if !spelling.IsTypo(typed, word) {
				continue
			}
			d.comparisons += len(specs)
			corrected := strings.Replace(name, typed, word, 1)
			for i := range specs {
				if s := &specs[i]; s.Matches(corrected) && (found == "" || s.Source() < found) {
					found = s.Source()
				}
			}
		}
	}
	return found
}

// similar is dictionary.lookUp. It is called with looking held.
func (f *finding) similar(name string) string {
	if len(name) > maxTold {
		return ""
	}
	if f.dictionary == nil {
		f.dictionary = f.newDictionary(f.now)
	}
	found, known := f.dictionary.similar[name]
	if !known {
		found = f.dictionary.lookUp(name)
		f.dictionary.similar[name] = found
	}
	return found
}

// unheard reports whether a is a topic with publishers, whose messages nobody gets. A may be nil.
func unheard(a *forward.Address) bool {
	return a != nil && a.Topic && a.Senders() > 0 && a.View().Destinations == 0 && len(a.FanOut()) == 0
}

// notePublisher remembers the topic of an incoming link if it has no subscribers. An edge router does not know, and leaves
// it to its interior router. It is called with looking held.
func (st *State) notePublisher(k *knownLink) {
	if !k.in || st.Agent != nil || len(st.unheard) >= maxUnheard || !st.hasTopics() || st.unheard[k.address] != 0 {
		return
	}
	if unheard(st.addressOf(k.address)) {
		st.unheard[k.address] = k.conn.ID
	}
}

// unmatchedTopics reports the topics that miss a subscription by a typo. Others without subscribers are normal. It is
// called with looking held.
func (f *finding) unmatchedTopics() {
	if f.dictionary != nil && f.now.Sub(f.dictionary.built) >= dictionaryAge {
		f.dictionary = nil
	}
	maps.DeleteFunc(f.unheard, func(key string, _ uint64) bool { return !unheard(f.addressOf(key)) })
	for _, key := range slices.Sorted(maps.Keys(f.unheard)) {
		name, since := addressText(key), f.began(measure.UnmatchedTopic, key, 0)
		if f.now.Sub(since) < stuckAfter || f.similar(name) == "" {
			continue
		}
		p := measure.Problem{
			Kind: measure.UnmatchedTopic, Type: "router.address", Entity: key, Name: name, Key: key, Since: since, Cause: causeOf("unmatched", name),
			Advice: "Correct the publisher or the subscriber. See the subscriptions", Command: "sluice stat subscriptions --all",
		}
		publisher := "a publisher"
		if c := f.Find(f.unheard[key]); c != nil {
			publisher, p.Peers = told(c.name()), []string{c.name()}
		}
		p.Text = fmt.Sprintf("%s sends to %q at router %s, which matches no subscription, so its messages are discarded; %q has a subscriber and differs by one letter",
			publisher, name, f.Router.ID, f.similar(name))
		f.addForMesh(p)
	}
}

// explainNoReceivers completes the problem of an address that has no receiver as far as this router knows.
func (f *finding) explainNoReceivers(p *measure.Problem, a *idle) {
	senders := number(a.senders, "sender") + " " + verb(a.senders, "wait")
	unknown := fmt.Sprintf("router %s knows no receiver of %q, and %s", f.Router.ID, told(a.name), senders)
	p.Cause = causeOf("no-receivers", a.name)
	p.Text = fmt.Sprintf("nobody receives from %q, and %s at router %s", told(a.name), senders, f.Router.ID)
	p.Advice, p.Command = "Start a receiver, or compare the spelling with other addresses", "sluice stat addresses"
	meshed := f.Network != nil || f.Agent != nil
	if meshed {
		p.Command += " --all"
	}
	switch advice := f.spellingAdvice(a.name); {
	case advice != "":
		p.Advice = advice + ". See the addresses"
	case meshed && len(a.key) > quota.MaxKey:
		p.Text = unknown + "; the address is too long to be announced between routers"
		p.Advice = fmt.Sprintf("Use an address of at most %d bytes, or attach a receiver to this router. See the addresses", quota.MaxKey-len("M0"))
	case f.omitsAddresses():
		p.Text = unknown + "; receivers at other routers may have been left out at an address limit"
		p.Advice, p.Command = "Resolve the address-limit problem first", seeProblems+" --all"
	case f.Agent != nil && !f.Agent.Status().Usable:
		p.Text, p.Cause = unknown+"; it has no uplink", uplinkCause(f.Router.ID)
		p.Advice, p.Command = "See why its connectors fail", "sluice stat connectors"+f.at()
	case f.similar(a.name) != "":
		p.Advice = fmt.Sprintf("Did you mean %q, which has a receiver? Otherwise start one. See the addresses", f.similar(a.name))
	}
}

func uplinkCause(id string) string { return causeOf("uplink", id) }

func verb(subjects int, plural string) string {
	if subjects == 1 {
		return plural + "s"
	}
	return plural
}
