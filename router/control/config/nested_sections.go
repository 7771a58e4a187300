package config

import (
	"cmp"
	"slices"

	"sluice/router/address/deadletter"
)

// checkNestedSections warns of an address section that takes addresses out of a work queue, or out of its ordering, without
// saying so. Only the most specific section applies to an address, which is easy to overlook when adding a section for one limit.
func (b *builder) checkNestedSections() {
	c := b.config
	if !slices.ContainsFunc(c.Addresses, func(a Address) bool { return a.SetsWorkQueue() }) {
		return
	}
	sections := c.addressTree()
	for i := range c.Addresses {
		a := &c.Addresses[i]
		// The section's own text stands for its addresses. A wildcard counts as a word there.
		sample := cmp.Or(a.Prefix, a.Pattern)
		if best, _ := sections.Match(sample); best != a {
			continue
		}
		sections.Remove(a.Match)
		outer, found := sections.Match(sample)
		sections.Insert(a.Match, a)
		if !found {
			continue
		}
		if target, _ := deadletter.Target(outer.DeadLetterAddress, ""); outer.DeadLetterAddress != "" {
			if best, _ := sections.Match(target.Text); best == a { // the outer queue's dead letters need no order
				continue
			}
		}
		if setting := droppedSetting(outer, a, b.addresses[i]); setting != "" {
			b.warn(a.Pos, "%s of %s %s does not apply to %s, because only the most specific section applies; add %[1]s: yes here, or %[1]s: no if that is intended",
				setting, spelling(outer.Prefix, outer.Pattern), refer(a.Pos, outer.Pos), spelling(a.Prefix, a.Pattern))
		}
	}
}

// droppedSetting returns the work queue setting of outer that inner could have but does not mention, or "". The entity is inner's.
func droppedSetting(outer, inner *Address, e *entity) string {
	anycast := inner.Distribution == Balanced || inner.Distribution == Closest
	phased := inner.Waypoint || inner.IngressPhase != 0 || inner.EgressPhase != 0
	switch {
	case !anycast, phased, inner.Fallback, inner.returnsMessages(): // these contradict a work queue
		return ""
	case e.get("messageGroups") != nil, e.get("singleActive") != nil:
		return ""
	case e.get("workQueue") != nil && !inner.WorkQueue:
		return ""
	case outer.MessageGroups && inner.Distribution == Balanced:
		return "messageGroups"
	case outer.SingleActive:
		return "singleActive"
	case outer.SetsWorkQueue() && !inner.IsWorkQueue():
		return "workQueue"
	}
	return ""
}
