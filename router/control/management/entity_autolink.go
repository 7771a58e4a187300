package management

import (
	"cmp"
	"strconv"
	"time"

	"sluice/router/control/config"
	"sluice/router/control/schema"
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
	k := listedByNumber("router.config.autoLink", func() []AutoLink { return d.router.AutoLinks() }, func(l *AutoLink) uint64 { return l.ID }, autoLinkValues)
	k.create = func(name string, a attributes) (string, error) {
		if name != "" {
			if _, _, taken := k.find(name, "", true); taken {
				return "", badRequest("Name conflicts with an existing entity")
			}
		}
		if a["connection"] != nil && a["containerId"] != nil {
			return "", badRequest(bothGiven)
		}
		c, err := d.load(section{"autoLink", a})
		if err != nil {
			return "", err
		}
		return strconv.FormatUint(d.router.CreateAutoLink(c.AutoLinks[0]), 10), nil
	}
	k.remove = func(identity string) error {
		id, _ := strconv.ParseUint(identity, 10, 64)
		return d.router.DeleteAutoLink(id)
	}
	return k
}

func autoLinkValues(l *AutoLink) map[string]any {
	v := map[string]any{
		"name": nameOr(l.Name, "autoLink", l.ID), "identity": strconv.FormatUint(l.ID, 10), "type": schema.Prefix + "router.config.autoLink",
		"address": l.Address, "addr": l.Address, "direction": l.Direction(), "dir": l.Direction(), "phase": int32(l.Phase),
		"containerId": orNil(l.ContainerID), "connection": orNil(l.Connection),
		"externalAddress": orNil(l.ExternalAddress), "externalAddr": orNil(l.ExternalAddress), "fallback": l.Fallback,
		"capabilities": orNil(l.Capabilities), "durability": cmp.Or(l.Durability, "none"), "filters": propertyMap(l.FilterMap()),
		"linkRef": nil, "operStatus": l.Oper, "lastError": orNil(l.LastError), "failureCount": uint32(l.Failures),
	}
	if l.Link != 0 {
		v["linkRef"] = strconv.FormatUint(l.Link, 10)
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
	return section + "/" + strconv.FormatUint(id-1, 10)
}
