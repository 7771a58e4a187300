package management

import (
	"time"

	"sluice/amqp/encoding"
	"sluice/links"
	"sluice/router/forward/traffic"
)

// readingsLifetime is longer than the console's slowest poll.
const readingsLifetime = time.Minute

// readingsKey is the key of the readings in Desk.retained. It is all zeros and not a digest, so no cursor has it.
var readingsKey retainedKey

// A trafficMeter sums the increases of all addresses from one list to the next. Unlike a sum over a list, its counts
// do not fall when an address ends.
type trafficMeter struct {
	desk *Desk
	sum  traffic.Counts

	expires time.Time // when the retained readings expire, unless a shortage of memory drops them earlier
}

// A reading is the counts of an address in the previous list.
type reading struct {
	name string
	traffic.Counts
	fell bool // a count was lower; it is taken as reset only if the next list confirms that
}

// totals returns list.totals for rows that are sorted by name.
func (m *trafficMeter) totals(rows []traffic.Address, total links.BalanceCounts) func() encoding.Map {
	return func() encoding.Map {
		lost := m.advance(rows)
		var waiting, unsettled uint64
		for i := range rows {
			waiting += uint64(rows[i].Waiting)
			unsettled += uint64(rows[i].Unsettled)
		}
		totals := encoding.Map{
			{Key: "fromClients", Value: m.sum.FromClients}, {Key: "toClients", Value: m.sum.ToClients},
			{Key: "fromBrokers", Value: m.sum.FromBrokers}, {Key: "toBrokers", Value: m.sum.ToBrokers},
			{Key: "waiting", Value: waiting}, {Key: "unsettled", Value: unsettled},
		}
		totals = append(totals, balanceTotals(total.Messages)...)
		if lost {
			totals = append(totals, encoding.Map{{Key: "incomplete", Value: true}}...)
		}
		return totals
	}
}

// balanceTotals returns the router's own totals of message outcomes, which need no readings.
func balanceTotals(sum links.MessageCounts) encoding.Map {
	totals := encoding.Map{{Key: "underWay", Value: uint64(sum.UnderWay())}, {Key: "lostCopies", Value: sum.LostCopies}}
	for f := range links.Fates {
		totals = append(totals, encoding.Map{{Key: f.String(), Value: sum.Ended[f]}}...)
	}
	return totals
}

// advance adds the increases since the previous readings to m.sum, and retains the new readings. It reports whether the
// previous readings were dropped early, so that the increases since then are not counted.
func (m *trafficMeter) advance(rows []traffic.Address) (lost bool) {
	now := m.desk.now()
	previous, started := m.desk.retained.take(readingsKey, now).([]reading)
	readings := make([]reading, 0, len(previous))
	for i := range rows {
		row := &rows[i]
		for len(previous) > 0 && previous[0].name < row.Name {
			previous = previous[1:]
		}
		r := reading{name: row.Name}
		if len(previous) > 0 && previous[0].name == row.Name {
			r.Counts, r.fell = previous[0].Counts, previous[0].fell // not the name, which would keep a block of an older list alive
		}
		if increase := r.update(row.Counts); started {
			m.sum.Add(increase)
		}
		if r.Counts != (traffic.Counts{}) {
			readings = append(readings, r)
		}
	}
	lost, m.expires = !started && now.Before(m.expires), now.Add(readingsLifetime)
	m.desk.retained.put(readingsKey, readings, sizeOf(readings), m.expires)
	return lost
}

func (r *reading) update(c traffic.Counts) (increase traffic.Counts) {
	confirmed := r.fell
	r.fell = false
	step := func(last *uint64, count uint64) uint64 {
		n := count - min(*last, count)
		if count < *last && !confirmed {
			r.fell = true
		} else {
			*last = count
		}
		return n
	}
	return traffic.Counts{
		FromClients: step(&r.FromClients, c.FromClients), ToClients: step(&r.ToClients, c.ToClients),
		FromBrokers: step(&r.FromBrokers, c.FromBrokers), ToBrokers: step(&r.ToBrokers, c.ToBrokers),
	}
}
