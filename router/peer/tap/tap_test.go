package tap

import (
	"strings"
	"testing"

	"github.com/rs/zerolog"

	"sluice/amqp/encoding"
	"sluice/amqp/frames"
	"sluice/buffers"
	"sluice/router/peer/admission"
)

// Whatever a request claims and wherever it fails, the audit line has the login of its connection.
func TestAudit_NamesThePeer(t *testing.T) {
	const claims = `"path": ["B"], "callers": [{"user": "victim"}, {"user": "victim"}]}`
	for _, mistake := range []string{`"address": "q", "rate": -1`, `"address": "q", "wait_ms": -1`, `"address": 1`, `"address": "$cbs"`} {
		for _, kind := range []Kind{Client, Edge} {
			var log strings.Builder
			tp := &tap{Taps: &Taps{Audit: zerolog.New(&log)}, peer: &Peer{
				Connection: &admission.Connection{Container: "site"}, Kind: kind, Caller: func() Caller { return Caller{User: "mallory"} },
			}}
			properties, _ := encoding.AppendAny(nil, encoding.Map{{Key: Capability, Value: "{" + mistake + ", " + claims}})
			tp.logRefusal(tp.open(&frames.Attach{Properties: properties}))
			line := log.String()
			if !strings.Contains(line, `user":"mallory"`) || strings.Contains(line, `"B"`) || kind == Client && strings.Contains(line, "victim") {
				t.Errorf("%s, kind %d: %s", mistake, kind, line)
			}
		}
	}
}

// One step takes a bounded amount, however many neighbours have sent.
func TestBranches_BoundedBatch(t *testing.T) {
	const edges, room = 5000, 100
	bs := &branches{tap: &tap{matches: func(string) bool { return true }}}
	in, b := &batch{messages: room, bytes: maxHeld}, &branch{id: "E", edge: true}
	for range edges {
		bs.read(b, string(marshal(record{Message: &message{Address: "q"}})), in)
	}
	if skipped := bs.tap.skipped.Load(); len(in.records) != room || skipped != edges-room {
		t.Errorf("%d messages taken, %d skipped", len(in.records), skipped)
	}
	for range edges {
		bs.read(b, string(marshal(record{Report: &report{ID: 1}})), in)
		bs.read(b, `{ "report": {"id": 1}}`, in)
	}
	bs.read(b, string(marshal(record{Routers: []status{{State: tapped}}})), in)
	if n := len(in.records); n <= room || n > maxHeld/overhead || b.statuses["E"].State != tapped {
		t.Errorf("%d records taken, statuses %v", n, b.statuses)
	}
}

func TestJoiner_CountsLongNames(t *testing.T) {
	const long = 60 << 10
	tp := &tap{matches: func(string) bool { return true }}
	j, bs := &joiner{tap: tp, byID: map[uint64]*joined{}}, &branches{tap: tp}
	for id := range uint64(50) {
		in := &batch{bytes: maxHeld}
		bs.read(&branch{edge: true}, string(marshal(record{Report: &report{ID: id, Receivers: []party{{Link: strings.Repeat("x", long)}}}})), in)
		j.add(in.records[0], 0)
	}
	if n := len(j.byID); n == 0 || n*long > maxHeld {
		t.Errorf("%d reports of %d bytes are held", n, long)
	}
}

// A tap stops at a share of the memory limit, and takes nothing from the share of a router that relays it.
func TestMemory(t *testing.T) {
	const limit = 2 << 20
	for _, kind := range []buffers.Kind{buffers.Client, buffers.Edge, buffers.Interior} {
		pool := new(buffers.Pool)
		pool.SetLimit(limit)
		m := memory{holder: pool.NewHolder(kind, nil)}
		for !m.tight() && m.charged < limit {
			m.charge(m.charged + 1<<10)
		}
		if m.charged > limit/3 || pool.Charged() != m.charged || m.holder.Tight() != (kind == buffers.Client) {
			t.Errorf("kind %d: the tap holds %d bytes, %d are charged, tight %v", kind, m.charged, pool.Charged(), m.holder.Tight())
		}
		if m.charge(0); pool.Charged() != 0 {
			t.Errorf("kind %d: %d bytes stay charged", kind, pool.Charged())
		}
	}
}
