package meshconfig

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"sluice/router/access"
	"sluice/router/address"
	"sluice/router/address/deadletter"
	"sluice/router/control/config"
	"sluice/router/control/enroll"
	"sluice/router/control/policy"
)

const (
	// maxNamedSites is how many sites one warning names.
	maxNamedSites = 3
	// futureSite stands for the name of an edge site that has not been invited yet.
	futureSite = "<new>"
)

// deadLetterWarnings names the work queues to which an edge site may send, although it may not send to their dead-letter
// address. The sender's router sends the dead letters, so they would wait at that site for ever.
func deadLetterWarnings(dir enroll.Dir, c *config.Config) (warnings []string) {
	rules, err := policy.NewRules(c.Policy, c.Vhosts)
	if err != nil || !rules.Enabled() {
		return nil
	}
	sections := new(address.Tree[*config.Address])
	queues := make(map[*config.Address][]string) // each with the words of its pattern
	for i := range c.Addresses {
		a := &c.Addresses[i]
		sections.Insert(a.Match, a)
		if a.DeadLetterAddress != "" {
			queues[a] = words(strings.TrimSuffix(a.Match.String(), address.AnyTokens))
		}
	}
	sites := make(map[string][]string) // by the rest of the warning
	for _, caller := range edgeCallers(dir, c) {
		d := rules.Decide(caller) // Admit would also need the site's host, which is not known
		if d.Group == "" {
			continue
		}
		site := access.Principal{User: caller.User, Rights: d.Rights(&caller)}
		maySend := func(name string) bool { return site.Decide(access.Send, name).Err == nil }
		targets := targetsOf(c, d, caller.User)
		for queue, pattern := range queues {
			isJob := func(name string) bool {
				section, _ := sections.Match(name)
				return section == queue && maySend(name)
			}
			if !slices.ContainsFunc(sampleNames(pattern, targets), isJob) {
				continue
			}
			dead, _ := deadletter.Target(queue.DeadLetterAddress, "")
			if maySend(dead.Text) {
				continue
			}
			text := fmt.Sprintf("may send to the work queue %s, but not to its dead-letter address; add %q to the targets of group %q",
				queue.Match, dead.Text, d.Group)
			sites[text] = append(sites[text], caller.User)
		}
	}
	for _, text := range slices.Sorted(maps.Keys(sites)) {
		warnings = append(warnings, sitesText(sites[text])+" "+text)
	}
	return warnings
}

// edgeCallers returns the edge sites that have joined or are invited. If there are none yet, it returns futureSite.
func edgeCallers(dir enroll.Dir, c *config.Config) (callers []policy.Caller) {
	sites, vhost := edgeSites(dir, c)
	for _, s := range sites {
		if s.State == "joined" || s.State == "invited" {
			callers = append(callers, policy.Caller{Vhost: vhost, User: s.Name})
		}
	}
	if callers == nil && vhost != "" {
		callers = []policy.Caller{{Vhost: vhost, User: futureSite}}
	}
	return callers
}

// targetsOf returns the targets of a user's group, each as its words.
func targetsOf(c *config.Config, d policy.Decision, user string) (targets [][]string) {
	for _, v := range c.Vhosts {
		i := slices.IndexFunc(v.Groups, func(g config.Group) bool { return g.Name == d.Group })
		if v.Hostname != d.Vhost || i < 0 {
			continue
		}
		for _, target := range v.Groups[i].Targets {
			targets = append(targets, words(strings.ReplaceAll(target, "${user}", user)))
		}
	}
	return targets
}

func words(name string) []string {
	return strings.FieldsFunc(name, func(r rune) bool { return r == '/' || r == '.' })
}

var wildcardsToWords = strings.NewReplacer("*", "x", "#", "x")

func isWord(list []string, i int) bool { return i < len(list) && !strings.ContainsAny(list[i], "*#") }

// beginDifferently reports whether two patterns differ before the first wildcard of either, and so share no name.
func beginDifferently(a, b []string) bool {
	for i := 0; isWord(a, i) && isWord(b, i); i++ {
		if a[i] != b[i] {
			return true
		}
	}
	return false
}

// sampleNames returns names that may match both a section's pattern and one of some targets, which can have wildcards
// too. Each takes its words from whichever of the two has no wildcard at that position. The caller tests the results.
func sampleNames(own []string, targets [][]string) (names []string) {
	for _, target := range targets {
		if beginDifferently(own, target) {
			continue
		}
		name := make([]string, max(len(own), len(target)))
		for i := range name {
			switch {
			case isWord(own, i):
				name[i] = own[i]
			case i < len(target):
				name[i] = wildcardsToWords.Replace(target[i])
			default:
				name[i] = "x"
			}
		}
		names = append(names, strings.Join(name, "/"), strings.Join(name, "."))
	}
	return names
}

func sitesText(names []string) string {
	switch {
	case names[0] == futureSite:
		return "a new edge site"
	case len(names) == 1:
		return "site " + names[0]
	case len(names) > maxNamedSites:
		return fmt.Sprintf("sites %s and %d more", strings.Join(names[:maxNamedSites], ", "), len(names)-maxNamedSites)
	}
	return "sites " + strings.Join(names, ", ")
}
