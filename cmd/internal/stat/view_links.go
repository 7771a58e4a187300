package stat

import (
	"context"
	"slices"

	"sluice/cmd/internal/management"
	"sluice/router/control/schema"
)

var links = &View{
	Name: "links", Also: []string{"link"}, About: "links of clients, brokers and routers, and their messages",
	typ:   "router.link",
	names: []string{"linkName", "owningAddr", peerContainer},
	order: []string{"conn", "id"},
	few:   []string{"conn", "peer", "dir", "address", "credit", "unsettled", "deliveries", "stuck", "waits-for", "stream", "reason", "role"},
	idle:  betweenRouters, idlers: "idle links between routers",
	neverIdle: management.Condition{Attributes: []string{"linkType"}, In: []string{"endpoint", "edge-downlink"}},
	columns: slices.Concat([]Column{
		of(text, "id", "identity"),
		of(text, "conn", "connectionId"),
		of(text, "peer", peerContainer).cut(10),
		of(text, "type", "linkType").rank(3),
		of(text, "dir", "linkDir"),
	}, keyColumns("owningAddr"), []Column{
		of(count, "capacity", "capacity").onlyWide().formerly("cap"),
		of(count, "priority", "priority").onlyWide().formerly("pri"),
		of(count, "credit", "creditAvailable").rank(4).formerly("cred"),
		of(count, "undelivered", "undeliveredCount").rank(5).formerly("undel"),
		of(count, "unsettled", "unsettledCount").rank(4).formerly("unsett"),
		of(count, "deliveries", "deliveryCount").rank(4).counting().formerly("deliv"),
		of(size, "bytes", "transferredBytes").rank(8).counting(),
		of(count, "presettled", "presettledCount").rank(8).formerly("presett"),
		of(count, "dropped", "droppedPresettledCount").rank(10).formerly("psdrop"),
		of(count, "accepted", "acceptedCount").rank(7).formerly("acc"),
		of(count, "rejected", "rejectedCount").rank(6).formerly("rej"),
		of(count, "released", "releasedCount").rank(6).formerly("rel"),
		of(count, "modified", "modifiedCount").rank(6).formerly("mod"),
		total(count, "delayed", "deliveriesDelayed1Sec", "deliveriesDelayed10Sec").rank(10).formerly("delay"),
		of(rate, "rate", "settleRate").rank(6),
		of(count, "missed", "missedCount").unlessZero().rank(3).marks(some),
		of(count, "stuck", "deliveriesStuck").rank(3).marks(some),
		of(age, "blocked", "zeroCreditSeconds").unlessZero().rank(8).marks(some).formerly("blkd"),
		of(text, "waits-for", "waitsFor").marks(some),
		of(text, "name", "linkName").onlyWide(),
		of(text, "admin", "adminStatus").onlyWide(),
		of(text, "oper", "operStatus").onlyWide(),
		of(text, "stream", "streamWaitsFor"),
		of(text, "reason", "waitReason").rank(5),
		of(text, "role", "receiverRole"),
	}),
	complete: peers,
}

// betweenRouters tells whether a link to another router has nothing to do now.
func betweenRouters(r *Record) bool {
	if t := r.text("linkType"); t == "endpoint" || t == "" || t == "edge-downlink" {
		return false
	}
	busy, _ := r.sum("undeliveredCount", "unsettledCount", "deliveriesStuck").(float64)
	return busy == 0 && r.get("waitsFor") == nil && r.get("streamWaitsFor") == nil
}

// peerContainer is the attribute with the container of a link's peer. For Qpid Dispatch, peers adds it.
const peerContainer = "connectionContainer"

// containers are those of connections, by the connection's identity.
type containers map[string]string

// peers adds the container of each link's peer to a page. Where a connection has
// gone, or cannot be asked for, there is none.
func peers(ctx context.Context, c management.Caller, p *management.Page, kept any) any {
	known, _ := kept.(containers)
	if known == nil {
		known = make(containers)
	}
	at := p.Column("connectionId")
	if at < 0 || p.Column(peerContainer) >= 0 {
		return known
	}
	var unknown []string
	for _, row := range p.Rows {
		id, _ := row[at].(string)
		if _, ok := known[id]; !ok {
			known[id] = ""
			unknown = append(unknown, id)
		}
	}
	if len(unknown) <= singly {
		for _, id := range unknown {
			r, err := c.Call(ctx, &management.Request{Operation: "READ", Type: schema.Prefix + "connection", Identity: id})
			if err != nil {
				continue
			}
			m, _ := r.Body.(map[string]any)
			known[id], _ = m["container"].(string)
		}
	} else {
		q := management.Query{Type: schema.Prefix + "connection", Wanted: []string{"container"}}
		for page, err := range q.Run(ctx, c) {
			if err != nil {
				break
			}
			identity, container := page.Column("identity"), page.Column("container")
			if identity < 0 || container < 0 {
				break
			}
			for _, row := range page.Rows {
				id, _ := row[identity].(string)
				known[id], _ = row[container].(string)
			}
		}
	}
	p.Attributes = append(slices.Clone(p.Attributes), peerContainer)
	for i, row := range p.Rows {
		id, _ := row[at].(string)
		p.Rows[i] = append(row, words(known[id]))
	}
	return known
}
