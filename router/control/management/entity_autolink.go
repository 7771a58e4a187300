package management

import (
	"time"

	"sluice/router/control/config"
)

// An AutoLink is an autoLink entity and how it is doing.
type AutoLink struct {
	config.AutoLink
	ID        uint64
	Oper      string // inactive, failed, idle, attaching, active
	LastError string
	Link      uint64 // its number; 0 for none
	Failures  int
	Retry     time.Duration // until the next attempt; 0 for none
}

func (d *Desk) autoLinkKind() *kind {
	k := storedKind(d, "autoLink", d.router.AutoLinks, func(l *AutoLink) (uint64, string) { return l.ID, l.Name }, autoLinkValues)
	k.create = func(name string, a attributes) (string, error) {
		if _, taken := k.named(name); taken {
			return "", badRequest("Name conflicts with an existing entity")
		}
		if a["connection"] != nil && a["containerId"] != nil {
			return "", badRequest(bothGiven)
		}
		c, err := d.load("autoLink", a)
		if err != nil {
			return "", err
		}
		return d.createNumbered("autoLink", c.AutoLinks[0])
	}
	k.remove = func(identity string) error { return d.router.DeleteAutoLink(numberOf(identity)) }
	return k
}

func autoLinkValues(l *AutoLink) map[string]any {
	v := configured("autoLink", &l.AutoLink, map[string]any{
		"name": nameOr(l.Name, "autoLink", l.ID), "addr": l.Address, "dir": l.Direction(), "externalAddr": orNil(l.ExternalAddress),
		"operStatus": l.Oper, "lastError": orNil(l.LastError), "failureCount": uint32(l.Failures),
	})
	if l.Link != 0 {
		v["linkRef"] = identityOf(l.Link)
	}
	if l.Retry > 0 {
		v["retrySeconds"] = uint32((l.Retry + time.Second - 1) / time.Second)
	}
	return v
}

// nameOr is the name of an entity with a number, or what stands for it. Such names count
// from 0, and numbers from 1.
func nameOr(name, section string, id uint64) string {
	if name != "" {
		return name
	}
	return section + "/" + identityOf(id-1)
}
