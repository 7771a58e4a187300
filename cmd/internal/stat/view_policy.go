package stat

import (
	"context"
	"fmt"
	"iter"
	"maps"
	"slices"

	"sluice/cmd/internal/management"
	"sluice/router/control/schema"
)

var policy = &View{
	Name: "policy", Also: []string{"policies"}, About: "limits for all connections, and what has been refused",
	title: "Policy", typ: "policy", names: []string{"name"}, list: true,
	columns: []Column{
		of(flagged, "vhost policies", "enableVhostPolicy").rank(1),
		of(flagged, "hostname patterns", "enableVhostNamePatterns").rank(3),
		of(text, "default vhost", "defaultVhost").rank(2),
		of(text, "policy directory", "policyDir").rank(3),
		of(count, "max connections", "maxConnections").rank(1).formerly("most connections"),
		of(size, "max message size", "maxMessageSize").unlessZero().rank(2).formerly("largest message"),
		of(count, "connections", "connectionsCurrent"),
		of(count, "connections processed", "connectionsProcessed").rank(3).formerly("connections so far"),
		of(count, "connections refused", "connectionsDenied"),
		of(count, "links refused", "linksDenied"),
		of(count, "messages refused", "maxMessageSizeDenied"),
	},
}

var vhosts = &View{
	Name: "vhosts", Also: []string{"vhost"}, About: "virtual hosts, and how many connections each may have",
	title: "Vhosts", typ: "vhost", names: []string{"hostname", "aliases"}, order: []string{"vhost"},
	columns: []Column{
		of(text, "vhost", "hostname").cut(20),
		of(text, "aliases", "aliases").cut(16).rank(1),
		of(count, "connections", "maxConnections"),
		of(count, "per-user", "maxConnectionsPerUser"),
		of(count, "per-host", "maxConnectionsPerHost"),
		of(size, "max-message", "maxMessageSize").rank(2),
		of(flagged, "unknown-users", "allowUnknownUser"),
		made(count, "groups", func(r *Record) any { return float64(len(members(r.get("groups")))) }, "groups"),
		of(flagged, "tenant", "tenant"),
	},
}

var vhostStats = &View{
	Name: "vhost-stats", Also: []string{"vhoststats", "vhostStats"}, About: "connections to virtual hosts, and how many were refused",
	title: "Vhost Statistics", typ: "vhostStats", names: []string{"hostname"}, order: []string{"vhost"},
	columns: []Column{
		of(text, "vhost", "hostname").cut(20),
		of(count, "connections", "connectionsCurrent"),
		of(count, "accepted", "connectionsApproved").rank(1).counting().formerly("let-in"),
		of(count, "refused", "connectionsDenied").counting(),
		of(count, "senders-refused", "senderDenied").counting(),
		of(count, "receivers-refused", "receiverDenied").counting(),
		of(count, "too-large", "maxMessageSizeDenied").rank(1).counting(),
		made(count, "users", func(r *Record) any { return float64(len(members(r.get("perUserState")))) }, "perUserState").rank(2),
		made(count, "hosts", func(r *Record) any { return float64(len(members(r.get("perHostState")))) }, "perHostState").rank(2),
	},
}

var vhostGroups = &View{
	Name: "vhost-groups", Also: []string{"vhostgroups", "vhost-group", "groups"}, About: "groups of users, and what they may do",
	title: "Vhost Groups", typ: "vhostUserGroupSettings", names: []string{"hostname", "group", "users"}, order: []string{"vhost", "group"},
	pages: groups,
	columns: []Column{
		of(text, "vhost", "hostname").cut(10),
		of(text, "group", "group").cut(10),
		of(text, "users", "users").wrap(12),
		of(text, "from", "remoteHosts").wrap(12),
		made(text, "receives-from", either("sources", "sourcePattern"), "sources", "sourcePattern").wrap(16),
		made(text, "sends-to", either("targets", "targetPattern"), "targets", "targetPattern").wrap(16),
		of(text, "dynamic", "allowDynamicSource").rank(1),
		of(text, "anonymous", "allowAnonymousSender").rank(1),
		of(count, "senders", "maxSenders").rank(3),
		of(count, "receivers", "maxReceivers").rank(3),
		of(text, "user-id-proxy", "allowUserIdProxy").rank(2),
		of(text, "tap", "allowTap").rank(2),
		of(count, "max-rate", "maxMessagesPerSecond").unlessZero().rank(1),
		of(text, "needs-user-id", "requireUserId").rank(2),
	},
}

// either returns the first of two attributes that there is.
func either(one, other string) func(*Record) any {
	return func(r *Record) any {
		if v := r.get(one); v != nil {
			return words(v)
		}
		return words(r.get(other))
	}
}

// groups returns the groups of all vhosts as rows of their own.
func groups(ctx context.Context, c management.Caller, _ int) iter.Seq2[*management.Page, error] {
	var names []string
	for _, a := range schema.ByName("vhostUserGroupSettings").Settable() {
		if a != "name" {
			names = append(names, a)
		}
	}
	return func(yield func(*management.Page, error) bool) {
		q := management.Query{Type: schema.Prefix + "vhost"}
		for p, err := range q.Run(ctx, c) {
			if err != nil {
				yield(nil, err)
				return
			}
			out := &management.Page{Attributes: append([]string{"hostname", "group"}, names...)}
			host, at := p.Column("hostname"), p.Column("groups")
			for _, row := range p.Rows {
				if host < 0 || at < 0 {
					continue
				}
				all := members(row[at])
				for _, group := range slices.Sorted(maps.Keys(all)) {
					settings := members(all[group])
					r := []any{row[host], group}
					for _, name := range names {
						r = append(r, settings[name])
					}
					out.Rows = append(out.Rows, r)
				}
			}
			if !yield(out, nil) {
				return
			}
		}
	}
}

// members returns what a map from a router holds.
func members(v any) map[string]any {
	m := make(map[string]any)
	switch v := v.(type) {
	case map[string]any:
		return v
	case map[any]any:
		for k, e := range v {
			m[fmt.Sprint(k)] = e
		}
	}
	return m
}
