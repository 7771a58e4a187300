package management

import (
	"errors"
	"fmt"
	"maps"

	"sluice/amqp/encoding"
	"sluice/router/control/config"
	"sluice/router/control/policy"
)

const policyID = "policy/policy"

func (d *Desk) policyKind() *kind {
	k := newKind("policy")
	k.list = func() []string { return []string{policyID} }
	k.row = func(identity string, to []any) ([]any, bool) {
		if identity != policyID {
			return nil, false
		}
		p, of := d.router.Policy(), d.router.PolicyKeeper()
		size, links := of.SizeDenied.Load(), of.LinksDenied.Load()
		return k.fill(to, identity, configured("policy", &p, map[string]any{
			"maxConnections":       int64(p.MaxConnections), // long, however small
			"connectionsProcessed": of.Processed.Load(), "connectionsCurrent": of.Current.Load(),
			"connectionsDenied": of.Denied.Load(), "linksDenied": links, "maxMessageSizeDenied": size,
			"totalDenials": of.Denied.Load() + links + size,
		})), true
	}
	return k
}

func (d *Desk) vhostKind() *kind {
	const prefix = "vhost/"
	values := func(v *config.Vhost) map[string]any {
		return configured("vhost", v, map[string]any{"groups": config.AMQPValue(v.Written)}) // a map even if there are none
	}
	k := listedKind("vhost", d.router.Vhosts, func(v *config.Vhost) string { return prefix + v.Hostname }, values)
	find := prefixed(prefix, finder(d, "vhost", "key", func(v *config.Vhost) string { return v.Hostname }))
	lookUp(k, find, values)
	set := func(a attributes) (string, error) {
		c, err := d.load("vhost", a)
		if err == nil {
			err = d.router.SetVhost(c.Vhosts[0])
		}
		if err != nil { // in the words of Qpid Dispatch
			return "", &Status{statusInternalError, fmt.Sprintf("PolicyError: Policy '%s' is invalid: %v", brief(fmt.Sprint(a["hostname"])), err)}
		}
		return prefix + c.Vhosts[0].Hostname, nil
	}
	k.create = func(_ string, a attributes) (string, error) {
		host, _ := a["hostname"].(string)
		if _, there := find(prefix + host); there {
			return "", badRequest("Duplicate value '%s' for unique attribute 'hostname'", brief(host))
		}
		return set(a)
	}
	k.update = func(identity string, a attributes) error {
		v, ok := find(identity)
		if !ok {
			return ErrNotFound
		}
		all := config.Values("vhost", &v)
		maps.Copy(all, a)
		_, err := set(all)
		return err
	}
	k.remove = func(identity string) error {
		v, _ := find(identity)
		if err := d.router.DeleteVhost(v.Hostname); errors.Is(err, policy.ErrNotFound) {
			return ErrNotFound
		} else if err != nil {
			return badRequest("%v", err)
		}
		return nil
	}
	return k
}

func (d *Desk) vhostStatsKind() *kind {
	all := func() []policy.Statistics { return d.router.PolicyKeeper().Statistics() }
	return listedKind("vhostStats", all, func(s *policy.Statistics) string { return "vhostStats/" + s.Vhost }, func(s *policy.Statistics) map[string]any {
		return map[string]any{
			"id": s.Vhost, "hostname": s.Vhost,
			"connectionsApproved": s.Approved, "connectionsDenied": s.Denied, "connectionsCurrent": s.Current,
			"perUserState": peersBy(s.PerUser), "perHostState": peersBy(s.PerHost),
			"sessionDenied": s.SessionsDenied, "senderDenied": s.SendersDenied, "receiverDenied": s.ReceiversDenied,
			"maxMessageSizeDenied": s.MessagesTooLarge,
		}
	})
}

// peersBy returns the connections of each user, or host.
func peersBy(m map[string][]string) encoding.Map {
	out := make(encoding.Map, 0, len(m))
	for key, peers := range m {
		out = append(out, encoding.MapEntry{Key: key, Value: texts(peers)})
	}
	return out
}
