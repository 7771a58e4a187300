package config

import (
	"fmt"
	"slices"
	"strings"

	"sluice/router/address"
	"sluice/router/internal/forwarding/deadletter"
)

// checkDeadLetters refuses a deadLetterAddress where dead letters would not wait, or would come back.
func (b *builder) checkDeadLetters() {
	c := b.config
	var sections *address.Tree[*Address]
	for i := range c.Addresses {
		a := &c.Addresses[i]
		if a.DeadLetterAddress == "" {
			continue
		}
		if sections == nil {
			sections = new(address.Tree[*Address])
			for j := range c.Addresses {
				sections.Insert(c.Addresses[j].Match, &c.Addresses[j])
			}
		}
		for _, tenant := range c.tenantsOf(a) {
			if err := b.followDeadLetters(a, tenant, sections); err != nil {
				if tenant != "" {
					err = fmt.Errorf("dead letters stay within their tenant, and %w", err)
				}
				b.mistake(a.Pos, "deadLetterAddress %s of %s: %v", quoted(a.DeadLetterAddress), spelling(a.Prefix, a.Pattern), err)
				break
			}
		}
	}
}

// tenantsOf returns the prefixes of the tenants whose queues a section matches, and the empty one for other queues.
// A wildcard stands for the tenants of a multiTenant listener.
func (c *Config) tenantsOf(a *Address) (tenants []string) {
	text := a.Match.String() + "/"
	matchesAll := strings.HasPrefix(a.Pattern, address.AnyToken) || strings.HasPrefix(a.Pattern, address.AnyTokens)
	multiTenant := slices.ContainsFunc(c.Listeners, func(l Listener) bool { return l.MultiTenant })
	for i := range c.Vhosts {
		v := &c.Vhosts[i]
		tenant := v.Hostname + "/"
		if v.Tenant && matchesAll || (v.Tenant || multiTenant) && strings.HasPrefix(text, strings.ReplaceAll(tenant, ".", "/")) {
			tenants = append(tenants, tenant)
		}
	}
	if tenants == nil && multiTenant && matchesAll {
		tenants = []string{address.AnyToken + "/"}
	}
	if tenants == nil || strings.HasPrefix(a.Pattern, address.AnyTokens) {
		tenants = append(tenants, "")
	}
	return tenants
}

// followDeadLetters follows those of a section. Other mistakes than a loop are reported for the section that has them.
func (b *builder) followDeadLetters(from *Address, tenant string, sections *address.Tree[*Address]) error {
	at := from
	for step := 0; at != nil && at.DeadLetterAddress != ""; step++ {
		name, _ := deadletter.Target(at.DeadLetterAddress, tenant)
		at, _ = sections.Match(name.Text)
		switch target := quoted(name.Text); {
		case at == from && step == 0:
			return fmt.Errorf("this section matches %s too, so dead letters would loop; give it a work queue section of its own", target)
		case at == from, step == deadletter.MaxChain:
			return fmt.Errorf("dead letters would loop through %s; remove the deadLetterAddress of the last queue on their way", target)
		case at == nil && b.part: // the section may be in force
		case step == 0 && (at == nil || !at.keepsDeadLetters()):
			return fmt.Errorf("%s is neither a work queue nor a balanced or closest waypoint; give it an address section with workQueue: yes", target)
		}
	}
	return nil
}

func (a *Address) keepsDeadLetters() bool {
	anycast := a.Distribution == Balanced || a.Distribution == Closest
	return anycast && (a.WorkQueue || a.SingleActive || a.IngressPhase != a.EgressPhase)
}

// checkRetries refuses the mistakes that show in one section.
func (b *builder) checkRetries(e *entity, a *Address) {
	const needsQueue = "%s applies only to a work queue; add workQueue: yes"
	isQueue := a.WorkQueue || a.SingleActive
	if a.Retry > 0 && !isQueue {
		b.mistake(e.posOf("retrySeconds"), needsQueue, "retrySeconds")
	}
	switch _, ordinary := deadletter.Target(a.DeadLetterAddress, ""); {
	case a.DeadLetterAddress == "":
		return
	case !isQueue:
		b.mistake(e.posOf("deadLetterAddress"), needsQueue, "deadLetterAddress")
	case strings.Contains(a.DeadLetterAddress, "${user}"):
		b.mistake(e.posOf("deadLetterAddress"), "${user} is not replaced in deadLetterAddress; write one address section for each user or site")
	case !ordinary:
		b.mistake(e.posOf("deadLetterAddress"), "deadLetterAddress %s is a pattern or a reserved name; name one work queue or waypoint", quoted(a.DeadLetterAddress))
	default:
		return
	}
	a.DeadLetterAddress = "" // one mistake is enough
}
