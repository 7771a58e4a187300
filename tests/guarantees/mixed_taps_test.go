package guarantees

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"

	"sluice/amqp"
	"sluice/amqp/amqptest"
	"sluice/amqp/encoding"
	"sluice/amqp/messaging"
)

// Beside all other traffic, taps and searches come, go and stall. Every other rule must hold as without them.
type taps struct {
	rng  *rand.Rand // nil in runs without them
	open []*link
}

// tapsComeAndGo starts or ends a tap at some times of the run.
func (m *mixed) tapsComeAndGo() {
	ts := &m.taps
	if ts.rng == nil || len(m.live) == 0 || ts.rng.IntN(3) != 0 {
		return
	}
	if len(ts.open) > ts.rng.IntN(6) {
		i := ts.rng.IntN(len(ts.open))
		m.logf("%s ends", ts.open[i].name)
		pick(ts.rng, []func(){ts.open[i].conn.close, ts.open[i].conn.abort})()
		ts.open = slices.Delete(ts.open, i, i+1)
		return
	}
	at, rate, credit := pick(ts.rng, m.live), pick(ts.rng, []int{5, 1000}), pick(ts.rng, []int{0, 10, 1 << 20})
	a := amqptest.Receiving(fmt.Sprint("tap", len(m.conns)), 0, "_local/$sluice.1/tap")
	request := fmt.Sprintf(`{"address": "#", "rate": %d}`, rate)
	if len(m.conns)%2 == 0 { // a search reads every message that waits
		request = `{"find": "1"}`
	}
	a.Properties, _ = encoding.AppendAny(nil, encoding.Map{{Key: amqp.Symbol("sluice.tap"), Value: request}})
	m.logf("%s starts at %s with %s and credit %d", a.Name, at.ID, request, credit)
	l := m.attach(site{router: at}, a)
	l.onBytes = func(_ delivery, payload []byte) { m.checkTapRecord(payload) }
	l.onChange = func() {
		l.onChange = nil
		l.grant(credit, false)
	}
	ts.open = append(ts.open, l)
}

func (m *mixed) checkTapRecord(payload []byte) {
	var r struct {
		Message *struct{ Excerpt []byte }
	}
	record, err := messaging.DecodeMessage(payload)
	if err == nil {
		err = json.Unmarshal([]byte(record.Body.(string)), &r)
	}
	if err == nil && r.Message != nil {
		_, err = messaging.DecodeMessage(r.Message.Excerpt)
	}
	if err != nil {
		m.violation("record of a tap", "%v: %q", err, payload)
	}
}
