package config

import (
	"cmp"
	"slices"
	"strings"

	"sluice/router/control/logging"
	"sluice/router/control/schema"
)

// A Change is an entity that two configurations do not have in common.
type Change struct {
	Section    string   // router, listener, …
	Name       string   // of the entity; empty for router
	Attributes []string // that differ; nil if the entity is only in one of them
	Added      bool     // only in the new one
}

func (c Change) String() string {
	name := strings.TrimSpace(c.Section + " " + c.Name)
	switch {
	case c.Attributes != nil:
		return name + ": " + strings.Join(c.Attributes, ", ")
	case c.Added:
		return name + ": added"
	}
	return name + ": removed"
}

// Restart is what of the change has no effect on a router that runs.
func (c Change) Restart() (rest Change, any bool) {
	if c.Section != "router" {
		return Change{}, false
	}
	rest = c
	rest.Attributes = slices.DeleteFunc(slices.Clone(c.Attributes), func(name string) bool { return changesLive[name] })
	return rest, len(rest.Attributes) > 0
}

// changesLive are attributes of a router that can change while it runs.
var changesLive = map[string]bool{
	"defaultDistribution": true, "memoryLimit": true, "stuckDeliverySeconds": true, "saslConfigDir": true, "saslConfigName": true,
}

// Key identifies a listener in changes: its name, or else its address.
func (l *Listener) Key() string { return cmp.Or(l.Name, l.Address()) }

// Key identifies a connector in changes: its name, or else its address.
func (c *Connector) Key() string { return cmp.Or(c.Name, c.Address()) }

// Changes compares two configurations. Of a log it says what attributes differ, also
// if only one of them has it: one that is not there says the same as one that says
// nothing.
func Changes(old, now *Config) []Change {
	var changes []Change
	for _, t := range entityTypes {
		changes = append(changes, t.diff(old, now)...)
	}
	return changes
}

// meant returns what logs say, with an entity for each module: without one nothing is
// said of it, which for DEFAULT is info+ to stderr.
func meant(logs []Log) []Log {
	list := make([]Log, len(logging.ModuleNames()))
	for m := range list {
		list[m].Module = logging.Module(m)
	}
	info, every := logging.AtLeast(logging.Info), logging.AtLeast(logging.Trace)
	is := func(p *bool, otherwise bool) bool { return p != nil && *p == otherwise }
	for _, l := range logs {
		if l.Enable != nil && l.Enable.Inherits() && *l.Enable&every == 0 {
			l.Enable = nil
		}
		if l.Module == logging.Default {
			if l.Enable != nil && *l.Enable == info {
				l.Enable = nil
			}
			if is(l.Timestamp, true) {
				l.Timestamp = nil
			}
			if is(l.Source, false) {
				l.Source = nil
			}
			if l.Output == "stderr" {
				l.Output = ""
			}
		}
		list[l.Module] = l
	}
	return list
}

// compare compares entities of the same name; of several with the same name, such
// as listeners on any free port, the first with the first, and so on.
func compare[T any](section string, old, now []T, name func(*T) string) (changes []Change) {
	unmatched := make(map[string][]int, len(now))
	for i := range now {
		n := name(&now[i])
		unmatched[n] = append(unmatched[n], i)
	}
	e, matched := schema.ByFileName(section), make([]bool, len(now))
	for i := range old {
		c := Change{Section: section, Name: name(&old[i])}
		if at := unmatched[c.Name]; len(at) > 0 {
			unmatched[c.Name], matched[at[0]] = at[1:], true
			if c.Attributes = differences(e, &old[i], &now[at[0]]); c.Attributes == nil {
				continue
			}
		}
		changes = append(changes, c)
	}
	for i := range now {
		if !matched[i] {
			changes = append(changes, Change{Section: section, Name: name(&now[i]), Added: true})
		}
	}
	return changes
}
