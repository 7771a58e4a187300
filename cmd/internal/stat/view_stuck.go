package stat

import (
	"context"
	"slices"
	"strings"

	"sluice/cmd/internal/management"
	"sluice/router/address"
)

// Stuck are the links that wait for something: what each of the three stages
// holds (in: received, not pulled; held: messages that have not left; out: not
// written), and what has to happen for the link to go on.
var Stuck = &View{
	Name: "links", typ: "router.link",
	names: []string{"linkName", "owningAddr", waitsForAddress, peerContainer, "waitsForPeer"},
	order: []string{"waited"},
	few:   []string{"conn", "peer", "dir", "address", "unsettled", "stuck", "similar", "waits-for", "waited", "blocked-by", "stream", "reason"},
	keep:  waits,
	columns: slices.Concat([]Column{
		of(text, "id", "identity"),
		of(text, "conn", "connectionId"),
		of(text, "peer", peerContainer).cut(10),
		of(text, "dir", "linkDir"),
		made(text, "address", func(r *Record) any {
			if s := r.text(waitsForAddress); s != "" && !isInternal(s) {
				return words(split(s).address)
			}
			return words(split(r.text("owningAddr")).address)
		}, "owningAddr").cut(12).formerly("addr"),
		of(text, "type", "linkType").onlyWide(),
		of(count, "credit", "creditAvailable").rank(3).formerly("cred"),
		made(count, "window", window, "sessionWindow").rank(5).formerly("win"),
		of(size, "in", "incomingBytes").rank(3),
		of(size, "held", "messageBytes").rank(3),
		of(size, "out", "outgoingBytes").rank(3),
		of(count, "undelivered", "undeliveredCount").rank(5).formerly("undel"),
		of(count, "unsettled", "unsettledCount").rank(3).formerly("unsett"),
		of(age, "oldest", "oldestUnsettledSeconds").rank(6),
		of(count, "stuck", "deliveriesStuck").rank(7).marks(some),
		of(age, "blocked", "zeroCreditSeconds").unlessZero().rank(8).formerly("blkd"),
		made(count, "similar", func(r *Record) any { return words(r.get(alike)) }, waitsForAddress).rank(4).formerly("alike"),
		of(text, "waits-for", "waitsFor").marks(some),
		of(age, "waited", "waitsSeconds").formerly("for"),
		of(text, "blocked-by", "waitsForPeer").cut(10).formerly("whom"),
		of(text, "stream", "streamWaitsFor").marks(some),
		of(text, "reason", "waitReason").marks(some),
	}),
	complete: together,
	empty:    saying("has no stuck links; a message counts as stuck after ten seconds"),
	none:     "no router has stuck links; a message counts as stuck after ten seconds",
	lacking: func(served map[string]bool) string {
		if served["waitsFor"] {
			return ""
		}
		return "cannot say what its links wait for, so the table shows all its links with stuck messages or without credit"
	},
}

// unlimited is a window that no session fills: the largest is 2³¹-1 frames, which stands
// for no limit.
const unlimited = 1 << 30

// window is the session's window; nothing if it has no limit.
func window(r *Record) any {
	if n, ok := r.number("sessionWindow"); ok && n < unlimited {
		return n
	}
	return nil
}

// isInternal reports whether a key is that of an address which the router has made for its own use, such as the one at
// which an edge router's anonymous messages wait. Its name would mean nothing to a user.
func isInternal(key string) bool {
	return address.Class(key[0]) == address.Local && strings.Contains(key, address.Protocol+"/")
}

// waitsForAddress is the attribute with the address of what a link waits with, and
// alike the one that together adds.
const (
	waitsForAddress = "waitsForAddress"
	alike           = "linksAlike"
)

// together adds the containers of peers, and makes one row of the links of a
// connection between routers that wait for the same with messages of the same
// address: each of its streams has one. The row is that of the link that has waited
// for longest, and says how many others there are.
func together(ctx context.Context, c management.Caller, p *management.Page, kept any) any {
	kept = peers(ctx, c, p, kept)
	at := make([]int, 0, 7)
	for _, name := range []string{"linkType", "connectionId", "linkDir", waitsForAddress, "waitsFor", "waitsSeconds", "streamWaitsFor"} {
		at = append(at, p.Column(name))
	}
	if slices.Contains(at, -1) { // Qpid Dispatch does not report the wait reasons of links
		return kept
	}
	type same struct{ conn, dir, address, waits, stream any }
	first := make(map[same]int)
	rows := p.Rows[:0:0]
	p.Attributes = append(slices.Clone(p.Attributes), alike)
	for _, row := range p.Rows {
		row = append(row, nil)
		s := same{words(row[at[1]]), words(row[at[2]]), words(row[at[3]]), words(row[at[4]]), words(row[at[6]])}
		i, seen := first[s]
		if row[at[0]] != "inter-router" || s.waits == nil || !seen {
			first[s] = len(rows)
			rows = append(rows, row)
			continue
		}
		others, _ := asNumber(rows[i][len(row)-1])
		waited, _ := asNumber(row[at[5]])
		if longest, _ := asNumber(rows[i][at[5]]); waited > longest {
			rows[i] = row
		}
		rows[i][len(row)-1] = uint32(others + 1)
	}
	p.Rows = rows
	return kept
}

// waits tells whether a link waits for something. Of links that do not say so it
// is concluded.
func waits(r *Record) bool {
	if _, says := r.at["waitsFor"]; says {
		return r.get("waitsFor") != nil
	}
	stuck, _ := r.number("deliveriesStuck")
	blocked, _ := r.number("zeroCreditSeconds")
	return stuck > 0 || blocked > 0
}
