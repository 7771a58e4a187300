package tap

import (
	"slices"
	"time"
)

const (
	// reportTimeout is how long a message waits for the reports of later routers.
	reportTimeout = 2 * time.Second
	// maxReceivers is how many receivers of a message are named.
	maxReceivers = 16
)

// A joiner makes one record of a message and its reports, which may come in any order.
type joiner struct {
	tap      *tap
	byID     map[uint64]*joined
	messages []*joined // in order of arrival
}

// joined holds the records that have arrived for one message.
type joined struct {
	message   *message // nil while there are only reports
	receivers []party
	copies    int
	due       map[string]int // by router: copies sent there minus reports from there
	deadline  int64          // clock.Now
	cost      int64          // bytes of the tap's budget
}

func (j *joiner) add(r record, now int64) {
	t := j.tap
	m := r.Message
	p := r.Report
	cost := int64(overhead)
	timeout := reportTimeout + t.wait()
	if m != nil {
		p = &m.report
		cost = cost + int64(len(m.Excerpt)+len(m.Address)+len(m.Error))
		timeout = reportTimeout
	}
	cost += int64(len(p.Receivers)+len(p.Next)) * maxName
	cost = max(cost, r.size) // the names of another router may have any length
	e := j.byID[p.ID]
	// A report that arrives before its message may belong to a skipped message, so such reports get only half of the
	// budget.
	crowded := m == nil && e == nil && t.held > maxHeld/2
	if crowded || (m != nil && e != nil && e.message != nil) || !t.hold(cost) {
		t.skip(m)
		return
	}
	if e == nil {
		e = &joined{due: map[string]int{}, deadline: now + int64(timeout)}
		j.byID[p.ID] = e
	}
	if m != nil {
		e.message = m
		e.deadline = now + int64(timeout)
		j.messages = append(j.messages, e)
	} else {
		e.due[p.Router]--
	}
	for _, id := range p.Next {
		e.due[id]++
	}
	e.receivers = append(e.receivers, p.Receivers...)
	e.copies = e.copies + p.Copies
	e.cost = e.cost + cost
}

// silent returns the routers that have got the message and not reported.
func (e *joined) silent() (ids []string) {
	for id, n := range e.due {
		if n > 0 {
			ids = append(ids, id)
		}
	}
	slices.Sort(ids)
	return ids
}

// flush sends, in order, the messages whose reports are complete or overdue, and forgets overdue reports without a message.
// The receiver may be nil.
func (j *joiner) flush(now int64) {
	if j == nil {
		return
	}
	t := j.tap
	reports := func(id string) bool { return t.told[id].State == tapped }
	for len(j.messages) > 0 {
		e := j.messages[0]
		m, silent := e.message, e.silent()
		if now < e.deadline && slices.ContainsFunc(silent, reports) {
			break
		}
		j.messages[0], j.messages = nil, j.messages[1:]
		j.forget(m.ID)
		for _, id := range silent {
			e.receivers = append(e.receivers, party{Router: id})
		}
		m.report = report{Router: m.Router, Receivers: e.receivers[:min(len(e.receivers), maxReceivers)], Copies: e.copies + len(silent)}
		t.show(record{Message: m})
	}
	for id, e := range j.byID {
		if e.message == nil && now >= e.deadline {
			j.forget(id)
		}
	}
}

func (j *joiner) forget(id uint64) {
	j.tap.held -= j.byID[id].cost
	delete(j.byID, id)
}
