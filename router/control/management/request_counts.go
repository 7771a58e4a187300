package management

import (
	"maps"
	"slices"
	"strings"

	"sluice/amqp/encoding"
	"sluice/router/address"
)

const (
	// maxAskers limits the routers whose requests are counted, and maxAskerID the length of their IDs. Clients choose the
	// reply-to address, from which the router's ID is taken.
	maxAskers  = 256
	maxAskerID = 256
)

// requestCounts are the requests that have come from the clients of other routers, by the ID of that router. Such requests and
// their replies cross the same links as other messages, so the console subtracts them from the traffic on its map.
type requestCounts map[string]uint64

// add counts a request. When there are too many routers, all counts begin again.
func (c requestCounts) add(replyTo string) {
	to := address.Parse(replyTo, address.Identity{})
	if (to.Class != address.Router && to.Class != address.Edge) || len(to.Text) > maxAskerID {
		return
	}
	if c[to.Text] == 0 && len(c) >= maxAskers {
		clear(c)
	}
	c[strings.Clone(to.Text)]++
}

// without returns the value of the attribute managementRequests for the router with this ID.
func (c requestCounts) without(self string) encoding.Map {
	m := encoding.Map{}
	for _, id := range slices.Sorted(maps.Keys(c)) {
		if id != self {
			m = append(m, encoding.MapEntry{Key: id, Value: c[id]})
		}
	}
	return m
}
