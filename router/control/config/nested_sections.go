package config

import (
	"cmp"
	"fmt"
	"slices"

	"sluice/router/address"
	"sluice/router/address/deadletter"
)

// Only the most specific address section applies to an address, and it inherits nothing. That is easy to overlook when adding a
// section for one limit, so this file checks what such a section takes away from the section around it.

// Sample returns a name that stands for the section's addresses when looking for the section around it. A wildcard counts as a
// word there.
func (a *Address) Sample() string { return cmp.Or(a.Prefix, a.Pattern) }

// overrides reports whether a takes addresses from outer, which matches a's sample.
func (a *Address) overrides(outer *Address) bool {
	var both address.Tree[*Address]
	both.Insert(outer.Match, outer)
	both.Insert(a.Match, a)
	best, _ := both.Match(a.Sample())
	return best == a
}

// CheckInside returns an error if a would turn a part of a topic or work queue into plain balanced addresses without saying so.
// Outer is the section that would apply to a's sample without a. Multicast is exempt, because files of Qpid Dispatch must load.
func (a *Address) CheckInside(outer *Address) error {
	var kind, harm, setting string
	switch {
	case a.DecidesDistribution():
		return nil
	case outer.Distribution == Topic:
		kind, harm, setting = "topic", "subscribers would compete for its messages", "distribution: topic"
	case outer.SetsWorkQueue() && !a.NoWorkQueue:
		kind, harm, setting = "work queue", "its jobs would not be kept or retried", "workQueue: yes"
	default:
		return nil
	}
	if !a.overrides(outer) {
		return nil
	}
	return fmt.Errorf("%s is inside the %s with %s, but inherits nothing from it, so %s; add %s, or distribution: balanced if that is intended",
		spelling(a.Prefix, a.Pattern), kind, spelling(outer.Prefix, outer.Pattern), harm, setting)
}

// CheckAmongTopics is CheckInside for a section that has no other around it, at a router whose defaultDistribution is topic.
func (a *Address) CheckAmongTopics() error {
	if a.DecidesDistribution() {
		return nil
	}
	return fmt.Errorf("%s does not inherit defaultDistribution: topic, so subscribers would compete for its messages; "+
		"add distribution: topic, or distribution: balanced if that is intended", spelling(a.Prefix, a.Pattern))
}

// CheckAround is CheckInside for a new section a and an existing one, which may or may not be inside it.
func (a *Address) CheckAround(inner *Address) error {
	if inner.DecidesDistribution() {
		return nil
	}
	var own address.Tree[struct{}]
	own.Insert(a.Match, struct{}{})
	if _, inside := own.Match(inner.Sample()); !inside {
		return nil
	}
	return inner.CheckInside(a)
}

// checkNestedSections applies CheckInside to each address section, and warns of one that drops another setting of a work queue.
func (b *builder) checkNestedSections() {
	c := b.config
	mayEnclose := func(a Address) bool { return a.SetsWorkQueue() || a.Distribution == Topic }
	topicByDefault := c.Router.DefaultDistribution == Topic
	if !topicByDefault && !slices.ContainsFunc(c.Addresses, mayEnclose) {
		return
	}
	sections := c.addressTree()
	for i := range c.Addresses {
		a := &c.Addresses[i]
		sections.Remove(a.Match)
		outer, found := sections.Match(a.Sample())
		sections.Insert(a.Match, a)
		if !found {
			if err := a.CheckAmongTopics(); topicByDefault && err != nil {
				b.refuseBalanced(a, err, "those without a section", c.Router.Pos)
			}
			continue
		}
		if err := a.CheckInside(outer); err != nil {
			b.refuseBalanced(a, err, "the others of "+spelling(outer.Prefix, outer.Pattern), outer.Pos)
			continue
		}
		setting := droppedOrder(outer, a, b.addresses[i])
		if setting != "" && a.overrides(outer) && deadLetterSection(outer, sections) != a { // dead letters need no order
			b.warn(a.Pos, "%s of %s %s does not apply to %s, because only the most specific section applies; add %[1]s: yes here, or %[1]s: no if that is intended",
				setting, spelling(outer.Prefix, outer.Pattern), refer(a.Pos, outer.Pos), spelling(a.Prefix, a.Pattern))
		}
	}
}

// refuseBalanced reports a section whose addresses would differ from others without saying so. The position is that of the
// setting that applies to those others.
func (b *builder) refuseBalanced(a *Address, err error, others string, setting Position) {
	why := fmt.Sprintf("these addresses stay balanced, unlike %s, and JMS clients cannot use them as topics", others)
	repair := &Repair{Pos: a.Pos, Add: "distribution: balanced", Why: why, Secure: true}
	b.refuseUnsafe(Problem{Pos: a.Pos, Text: err.Error(), Repair: repair}, a.Pos, setting)
}

// deadLetterSection returns the section that applies to the dead letters of a queue, or nil.
func deadLetterSection(queue *Address, sections *address.Tree[*Address]) *Address {
	if queue.DeadLetterAddress == "" {
		return nil
	}
	target, _ := deadletter.Target(queue.DeadLetterAddress, "")
	section, _ := sections.Match(target.Text)
	return section
}

// droppedOrder returns the setting by which outer orders its jobs, if inner is a work queue that could have it but does not
// mention it. Otherwise it returns "". The entity is inner's.
func droppedOrder(outer, inner *Address, e *entity) string {
	switch {
	case !inner.IsWorkQueue(), e.get("messageGroups") != nil, e.get("singleActive") != nil:
		return ""
	case outer.MessageGroups && inner.Distribution == Balanced:
		return "messageGroups"
	case outer.SingleActive:
		return "singleActive"
	}
	return ""
}
