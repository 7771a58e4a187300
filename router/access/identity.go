package access

import (
	"slices"
	"strings"

	"sluice/amqp"
	"sluice/router/wire/qd"
)

// PeerIDs ties container-ids to users. An entry is ID or ID=USER, where ID may contain ${user} and
// end in *. An empty list allows every ID.
type PeerIDs []string

// Check returns an error unless user may claim id.
func (p PeerIDs) Check(id, user string) *amqp.Error {
	if len(p) == 0 {
		return nil
	}
	for _, entry := range p {
		want, owner, tied := strings.Cut(entry, "=")
		want, isPrefix := strings.CutSuffix(strings.TrimSpace(want), "*")
		if (tied && strings.TrimSpace(owner) != user) || (strings.Contains(want, userName) && user == Anonymous) {
			continue
		}
		if want = strings.ReplaceAll(want, userName, user); id == want || (isPrefix && strings.HasPrefix(id, want)) {
			return nil
		}
	}
	return amqp.Errorf(amqp.CondUnauthorizedAccess, "the ID %.128q is not allowed for user %.128q; use another ID, or add it to peerIds in the router's configuration", id, user)
}

// checkEdgeID decides whether the peer may receive the messages addressed to the edge router id, which include the replies
// to all clients of that router.
func (r *Rights) checkEdgeID(id string) *amqp.Error {
	if r.TenantVhost && id != r.User && !r.Sources.namesEdge(id) {
		return unauthorized("user %.128q is in a tenant, so its edge router needs that name as its ID, or _edge/%.128s in the sources of its group", r.User, id)
	}
	if r.asUser(r.Sources.MayReceive, "_edge/"+id) {
		return nil
	}
	if isOwn := id == r.User || (r.Alias != "" && id == r.Alias); r.EdgeIDIsLogin && !isOwn {
		return unauthorized("user %.128q may not receive the messages of edge router %.128q; "+
			"use the login name as the router's ID, add _edge/%.128[2]s to the sources of its group, or set peerIds in the listener", r.User, id)
	}
	if r.DynamicSource || r.forEdgeRouters() {
		return nil
	}
	return amqp.Errorf(amqp.CondUnauthorizedAccess, "user %.128q may not receive the messages of edge router %.128q; add _edge/%.128[2]s to the sources of its group, or set allowDynamicSource: yes", r.User, id)
}

// forEdgeRouters reports whether the targets name the lookup address, which only edge routers may use.
func (r *Rights) forEdgeRouters() (named bool) {
	if r.Targets != nil {
		_, named = r.Targets.exact[qd.Lookup]
	}
	return named
}

// namesEdge reports whether an item of n that begins with _edge/ matches the edge router id.
func (n *Names) namesEdge(id string) bool {
	if n == nil {
		return false
	}
	_, named := n.exact["_edge/"+id]
	return named || slices.ContainsFunc(n.begin.sorted, func(item string) bool {
		prefix, isEdge := strings.CutPrefix(item, "_edge/")
		return isEdge && strings.HasPrefix(id, prefix)
	})
}
