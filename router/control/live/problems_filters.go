package live

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"sluice/amqp/clock"
	"sluice/amqp/transport"
	"sluice/router/control/measure"
	"sluice/router/forward"
	"sluice/router/internal/addressing/subscription"
)

// A filterOwner is a connection whose filters do not keep up, with the first of its addresses.
type filterOwner struct {
	forward.FilterBacklog
	conn *Connection
	key  string
	keys map[string]bool // of all
}

// slowFilters reports one problem for each such connection. It is called with looking held.
func (f *finding) slowFilters() {
	owners := make(map[uint64]*filterOwner)
	conns := make(map[*transport.Conn]*Connection)
	for _, c := range f.seen.connections {
		conns[c.Driver.Conn()] = c
	}
	note := func(key string, b forward.FilterBacklog) {
		c := conns[b.Owner]
		if c == nil {
			return
		}
		o := cmp.Or(owners[c.ID], &filterOwner{conn: c, key: key, keys: make(map[string]bool)})
		if owners[c.ID], o.keys[key] = o, true; key <= o.key {
			o.FilterBacklog, o.key = b, key
		}
	}
	f.Shared.Table.Topics.FilterBacklogs(clock.At(f.now), note)
	f.Shared.Table.Active(func(a *forward.Address) {
		if b, is := a.FilterBacklog(clock.At(f.now)); is {
			note(a.Key, b)
		}
	})
	ids := slices.Sorted(maps.Keys(owners))
	for _, id := range ids[:min(len(ids), mostProblems)] {
		f.slowFiltersOf(owners[id])
	}
	if n := len(ids) - mostProblems; n > 0 {
		f.others(measure.SlowFilters, n, f.began(measure.SlowFilters, "", 0),
			"other connections at router "+f.Router.ID+" have filters that do not keep up", "sluice stat subscriptions")
	}
}

func (f *finding) slowFiltersOf(o *filterOwner) {
	name, peer, key := addressText(o.key), o.conn.name(), fmt.Sprint("C", o.conn.ID)
	if spec, hidden := subscription.ParseKey(o.key); hidden {
		name = spec.Source()
	}
	owner, where := told(peer), fmt.Sprintf("%q", told(name))
	if o.Remote {
		owner = "receivers behind " + owner
	}
	if len(o.keys) > 1 {
		where += fmt.Sprintf(" (and %d more)", len(o.keys)-1)
	}
	effect, advice := "messages wait for them", "Use fewer or simpler filters, or set multicastPatienceSeconds to protect the other receivers"
	switch {
	case o.Skipped && o.Summary:
		effect, advice = "messages are sent there unfiltered", "Use fewer or simpler filters"
	case o.Skipped:
		effect, advice = "those receivers are skipped and miss messages", "Use fewer or simpler filters"
	}
	text := fmt.Sprintf("the filters of %s on %s take too much CPU time at router %s, so %s", owner, where, f.Router.ID, effect)
	if o.Others > 0 {
		text += fmt.Sprintf("; they are the costliest among %d connections", o.Others+1)
	}
	command := "sluice stat subscriptions" + f.at()
	if o.Remote {
		command = "sluice stat subscriptions --all"
	}
	f.addForMesh(measure.Problem{
		Kind: measure.SlowFilters, Type: "connection", Entity: fmt.Sprint(o.conn.ID), Name: name, Key: key, Peers: []string{peer},
		Since: f.began(measure.SlowFilters, key, 0), Text: text, Advice: advice + ". See the filters", Command: command,
	})
}
