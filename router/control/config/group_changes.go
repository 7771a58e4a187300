package config

import (
	"slices"

	"sluice/router/control/schema"
)

// GroupChanges compares the groups of two versions of a vhost.
func GroupChanges(old, now *Vhost) (changes []Change) {
	find := func(v *Vhost, name string) int {
		return slices.IndexFunc(v.Groups, func(g Group) bool { return g.Name == name })
	}
	for i := range old.Groups {
		c := Change{Section: "group", Name: old.Groups[i].Name}
		if at := find(now, c.Name); at >= 0 {
			c.Attributes = groupDifferences(&old.Groups[i], &now.Groups[at])
			if c.Attributes == nil {
				continue
			}
		}
		changes = append(changes, c)
	}
	for i := range now.Groups {
		if name := now.Groups[i].Name; find(old, name) < 0 {
			changes = append(changes, Change{Section: "group", Name: name, Added: true})
		}
	}
	return changes
}

// groupDifferences returns the sorted names of the attributes in which two groups differ. That includes the attributes that
// are not stored in a struct field of the same name.
func groupDifferences(a, b *Group) []string {
	names := differences(schema.ByName("vhostUserGroupSettings"), a, b)
	if a.ReadOnlyManagement != b.ReadOnlyManagement || a.ManagementForAll != b.ManagementForAll {
		names = append(names, "allowManagementChanges")
	}
	if a.DenyUserIDProxy != b.DenyUserIDProxy && a.AllowUserIDProxy == b.AllowUserIDProxy {
		names = append(names, "allowUserIdProxy")
	}
	if a.SharingOmitted != b.SharingOmitted && a.AllowSharedSubscriptions == b.AllowSharedSubscriptions {
		names = append(names, "allowSharedSubscriptions")
	}
	forPatterns := func(list, patterns string, was, is bool) {
		if i := slices.Index(names, list); was != is || (is && i >= 0) {
			names = append(slices.DeleteFunc(names, func(name string) bool { return name == list && was && is }), patterns)
		}
	}
	forPatterns("sources", "sourcePattern", a.SourcePatterns, b.SourcePatterns)
	forPatterns("targets", "targetPattern", a.TargetPatterns, b.TargetPatterns)
	slices.Sort(names)
	return names
}
