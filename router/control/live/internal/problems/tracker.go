package problems

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"sluice/router/control/measure"
)

const (
	// maxListed is how many problems of a rule are listed one by one.
	maxListed = 100
	// maxHeadingName is the maximum number of bytes of a name in a heading.
	maxHeadingName = 40
)

// A finding is a condition that holds now. It becomes a problem when it has lasted for the rule's grace period.
type finding struct {
	key string // distinguishes the findings of one kind
	// since is when the condition began. If it is zero, the Tracker uses the time when it first saw this key and episode.
	since   time.Time
	episode uint64 // changes if the condition has ended and come back between two snapshots
	certain bool   // it cannot be a passing state, so the grace period does not apply
	// confirm, if not nil, is called after the grace period. The finding becomes a problem only if it returns true.
	confirm func() bool
	// describe is called only for the findings that are listed individually. The Tracker fills in Kind, Key and Since, and
	// Heading if that is empty.
	describe func() measure.Problem
}

// found wraps a problem that is already described in a finding, for rules that find few problems. The finding's key is
// p.Key, or p.Name if that is empty.
func found(p measure.Problem) finding {
	return finding{key: cmp.Or(p.Key, p.Name), since: p.Since, describe: func() measure.Problem { return p }}
}

// sortedByKey sorts findings in place.
func sortedByKey(list []finding) []finding {
	slices.SortFunc(list, func(a, b finding) int { return cmp.Compare(a.key, b.key) })
	return list
}

// groupBy groups the elements for which key returns true. Groups and their members keep the order of list.
func groupBy[T any, K comparable](list []T, key func(*T) (K, bool)) (groups [][]*T) {
	index := make(map[K]int)
	for i := range list {
		k, ok := key(&list[i])
		if !ok {
			continue
		}
		at, known := index[k]
		if !known {
			at = len(groups)
			index[k] = at
			groups = append(groups, nil)
		}
		groups[at] = append(groups[at], &list[i])
	}
	return groups
}

// A Tracker remembers when problems began. The zero value is ready; it is not safe for concurrent use.
type Tracker struct {
	updates uint64
	seen    map[findingID]sighting
}

type findingID struct {
	kind measure.ProblemKind
	key  string
}

type sighting struct {
	since           time.Time
	episode, update uint64
}

// Update returns the problems in s, worst kind first, and within a kind oldest first.
func (t *Tracker) Update(s *Snapshot) []measure.Problem {
	t.updates++
	var list []measure.Problem
	for i := range rules {
		r := &rules[i]
		due := t.due(r, s)
		if r.oldestFirst {
			slices.SortStableFunc(due, func(a, b finding) int { return a.since.Compare(b.since) })
		}
		if r.others != "" && len(due) > maxListed {
			list = append(list, r.summary(s, due[maxListed:]))
			due = due[:maxListed]
		}
		for _, f := range due {
			list = append(list, r.problem(f))
		}
	}
	maps.DeleteFunc(t.seen, func(_ findingID, last sighting) bool { return last.update != t.updates })
	slices.SortStableFunc(list, func(a, b measure.Problem) int {
		return cmp.Or(cmp.Compare(a.Rank(), b.Rank()), a.Since.Compare(b.Since), cmp.Compare(a.Key, b.Key))
	})
	return list
}

// due returns the findings of a rule that are problems by now.
func (t *Tracker) due(r *rule, s *Snapshot) []finding {
	all := r.find(s)
	due := all[:0]
	for _, f := range all {
		if f.since.IsZero() {
			f.since = t.firstSeen(findingID{r.kind, f.key}, f.episode, s.Now)
		}
		if r.grace != nil && !f.certain && s.Now.Sub(f.since) < r.grace(s) {
			continue
		}
		if f.confirm == nil || f.confirm() {
			due = append(due, f)
		}
	}
	return due
}

func (t *Tracker) firstSeen(id findingID, episode uint64, now time.Time) time.Time {
	if t.seen == nil {
		t.seen = make(map[findingID]sighting)
	}
	last, known := t.seen[id]
	if !known || last.episode != episode {
		last.since = now
	}
	t.seen[id] = sighting{last.since, episode, t.updates}
	return last.since
}

// problem describes a finding, and bounds the names in it.
func (r *rule) problem(f finding) measure.Problem {
	p := f.describe()
	p.Kind, p.Key, p.Since = r.kind, f.key, f.since
	if len(p.Key) > MaxName {
		p.Key = fmt.Sprintf("%s%x", Short(p.Key), sha256.Sum256([]byte(p.Key)))
	}
	switch p.Type {
	case "router.address", "router.link", "router.config.autoLink":
		p.Address = cmp.Or(p.Address, p.Name)
	case "connection":
		p.Entity = fmt.Sprint(p.Connection)
	}
	p.Partial = p.Partial || p.Waiting > 0
	p.Peers = slices.Clone(p.Peers)
	for i := range p.Peers {
		p.Peers[i] = Short(p.Peers[i])
	}
	if p.Heading == "" {
		name := measure.Cut(p.Name, maxHeadingName)
		p.Heading = strings.NewReplacer("%s", name, "%q", strconv.Quote(name)).Replace(r.heading)
	}
	return p
}

// summary returns the problem that stands for the findings beyond maxListed.
func (r *rule) summary(s *Snapshot, rest []finding) measure.Problem {
	command := r.seeAll
	if !r.offline {
		command = s.here(command)
	}
	return measure.Problem{
		Kind: r.kind, Others: len(rest), Type: "router", Entity: s.ID, Key: "others", Since: rest[0].since,
		Heading: fmt.Sprintf("%d more of kind %s", len(rest), r.kind),
		Text:    fmt.Sprintf("%d %s", len(rest), strings.Replace(r.others, "%s", s.ID, 1)),
		Advice:  "See all", Command: command,
	}
}
