package refusals

import (
	"cmp"
	"net"
	"slices"
	"strings"
	"sync"
	"time"

	"sluice/router/control/measure"
)

// The values of Refusal.Rule that this package or package problems treats specially.
const (
	// Authentication is the rule for wrong credentials, which may be guesses.
	Authentication = "authentication"
	// Mechanisms stands for a client that left before it chose a SASL mechanism.
	Mechanisms = "saslMechanisms"
	// Eviction is the rule for an open connection that was closed for lack of memory. In its rows, User holds the client's
	// container.
	Eviction = "closed for memory"
)

const (
	// Retention is how long a row is kept after its last refusal.
	Retention = 10 * time.Minute
	// maxName and maxReason are the maximum lengths, in bytes, of a name and an error text in a row.
	maxName   = 256
	maxReason = 600
	// maxMistyped is the number of wrong passwords that a successful login resolves. A client that needed more attempts may
	// have guessed the password.
	maxMistyped = 5
	// maxResolved is how many times successful logins can resolve one row. Some clients of a user may be admitted while
	// others keep being refused.
	maxResolved = 3
)

var kinds = [...]string{
	measure.ConnectionRefusal, measure.LoginRefusal, measure.LinkRefusal, measure.MessageRefusal, measure.SiteRefusal,
}

// A Row is a refusal in the record.
type Row struct {
	measure.Refusal
	// Unresolved is the part of Count that no later successful login has resolved. The first of these refusals was at
	// UnresolvedSince.
	Unresolved      uint64
	UnresolvedSince time.Time
	resolved        int // how many times a login has resolved the row
}

// A Record holds the recent refusals of a router. It is safe for concurrent use. The zero value is ready.
type Record struct {
	// Each kind has its own lock, so that a flood of refused messages does not delay logins. No other lock is taken under
	// it.
	byKind [len(kinds)]struct {
		sync.Mutex
		table
		total uint64
	}
}

// Add counts r.Count refusals, or one if that is 0. The host may have a port.
func (rec *Record) Add(r measure.Refusal, now time.Time) {
	r.Host, r.Count, r.Since, r.Last = withoutPort(r.Host), max(r.Count, 1), now, now
	for _, name := range []*string{&r.User, &r.Host, &r.Vhost, &r.Address, &r.Rule, &r.Container} {
		*name = bounded(*name, maxName)
	}
	r.Reason = bounded(r.Reason, maxReason)

	k := &rec.byKind[slices.Index(kinds[:], r.Kind)]
	k.Lock()
	defer k.Unlock()
	k.total += r.Count
	k.add(Row{Refusal: r, Unresolved: r.Count, UnresolvedSince: now})
}

// Admitted resolves the refused logins of a user who has now logged in from that host.
func (rec *Record) Admitted(user, host string) {
	from := source{host: withoutPort(host)}
	for i, kind := range kinds {
		if kind == measure.LinkRefusal || kind == measure.MessageRefusal {
			continue
		}
		k := &rec.byKind[i]
		k.Lock()
		for _, r := range k.bySource[from] {
			if r.AtLogin && r.Unresolved > 0 && r.resolvedBy(user) {
				r.resolved++
				r.Unresolved = 0
			}
		}
		k.Unlock()
	}
}

// AtLimit reports whether a login was refused because of a vhost's maxConnections, maxConnectionsPerUser or maxConnectionsPerHost.
func AtLimit(r *measure.Refusal) bool { return strings.Contains(r.Reason, "the limit maxConnections") }

func (r *Row) resolvedBy(user string) bool {
	switch {
	case AtLimit(&r.Refusal): // a free place says nothing about the client that was turned away
		return false
	case r.Rule == Mechanisms:
		return true
	case r.Rule == Authentication && r.Unresolved > maxMistyped, r.resolved >= maxResolved:
		return false
	}
	return r.User == bounded(user, maxName)
}

// Rows forgets the rows that have expired and returns the others, the most frequent first.
func (rec *Record) Rows(now time.Time) (rows []Row) {
	for i := range rec.byKind {
		k := &rec.byKind[i]
		k.Lock()
		for _, r := range k.rows() {
			if now.Sub(r.Last) >= Retention {
				k.remove(r)
			} else {
				rows = append(rows, *r)
			}
		}
		k.Unlock()
	}
	slices.SortFunc(rows, func(a, b Row) int {
		return cmp.Or(cmp.Compare(b.Count, a.Count), a.Since.Compare(b.Since), cmp.Compare(a.Kind, b.Kind),
			cmp.Compare(a.User, b.User), cmp.Compare(a.Host, b.Host), cmp.Compare(a.Address, b.Address))
	})
	return rows
}

// Totals returns, for each kind, the number of refusals since the router started.
func (rec *Record) Totals() map[string]uint64 {
	totals := make(map[string]uint64, len(kinds))
	for i, kind := range kinds {
		k := &rec.byKind[i]
		k.Lock()
		totals[kind] = k.total
		k.Unlock()
	}
	return totals
}

func withoutPort(host string) string {
	if h, _, err := net.SplitHostPort(host); err == nil {
		return h
	}
	return host
}

// bounded truncates text to about limit bytes of valid UTF-8. The result shares no memory with text, which may be part of a
// large frame.
func bounded(text string, limit int) string {
	text = strings.ToValidUTF8(text[:min(len(text), 2*limit)], "\uFFFD")
	return strings.Clone(measure.Cut(text, limit))
}
