package manage

import (
	"fmt"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"sluice/tests/harness"
	"sluice/tests/harness/rig"
)

// mirror is what a controller knows of the addresses that a router is
// configured with.
type mirror struct {
	agent    *agent
	version  string
	prefixes map[string]string // by identity
}

// sync brings the mirror up to date and returns how many rows came for that.
func (m *mirror) sync() (rows int) {
	a := m.agent
	a.t.Helper()
	a.send(map[string]any{"operation": "QUERY", "entityType": prefix + "router.config.address", "since": m.version}, map[string]any{"attributeNames": []any{"identity", "prefix", "distribution"}})
	reply, err := a.receiveMessage()
	must(a.t, err)
	if m.version = reply.ApplicationProperties["version"].(string); m.version == "" {
		a.t.Fatal("no version")
	}
	body := reply.Value.(map[string]any)
	if reply.ApplicationProperties["complete"].(bool) {
		m.prefixes = map[string]string{}
	}
	for _, r := range body["results"].([]any) {
		row := r.([]any)
		m.prefixes[row[0].(string)] = row[1].(string)
		rows++
	}
	for _, id := range body["removed"].([]any) {
		delete(m.prefixes, id.(string))
		rows++
	}
	return rows
}

// A controller mirrors the addresses of two routers, one of which is
// restarted over and over. It reads all of them in seconds, and of what changes
// no more than that; the other router's memory does not grow.
func TestControllersFollowRestarts(t *testing.T) {
	rig.Parallel(t)
	restarts := rig.Sized(25, 5)
	const n = 10_000
	p := harness.Pair()
	var b strings.Builder
	for i := range n {
		fmt.Fprintf(&b, "address {\n prefix: mirrored/%d\n distribution: closest\n}\n", i)
	}
	p.Entities = b.String()
	p.Options = append(p.Options, harness.Profiled())
	m := harness.StartMesh(t, p)
	url := func(name string) string { return "amqp://" + m.Addr(name) }
	a := &mirror{agent: dial(t, url("A"), "$management")}
	if rows := a.sync(); rows != n {
		t.Fatalf("%d addresses", rows)
	}
	var took []time.Duration
	var heaps []int64
	for i := range restarts {
		if i > 0 {
			if i%2 == 0 {
				m.Router("B").Kill()
			} else {
				m.Router("B").Signal(syscall.SIGTERM)
				m.Router("B").Wait()
			}
			m.Start("B")
		}
		m.WaitNeighbour("A", "B", 1)
		began := time.Now()
		b := &mirror{agent: dial(t, url("B"), "$management")}
		if rows := b.sync(); rows != n || len(b.prefixes) != n {
			t.Fatalf("%d addresses after %d restarts", rows, i)
		}
		took = append(took, time.Since(began))
		if rows := b.sync(); rows != 0 {
			t.Errorf("%d rows of what has not changed", rows)
		}
		for _, x := range []*mirror{a, b} {
			x.agent.must("operation=CREATE, type=...router.config.address, name=one-more", map[string]any{"prefix": "one/more"})
			if rows := x.sync(); rows != 1 || len(x.prefixes) != n+1 {
				t.Errorf("%d rows for one that came", rows)
			}
			x.agent.must("operation=DELETE, type=...router.config.address, name=one-more", nil)
			if rows := x.sync(); rows != 1 || len(x.prefixes) != n {
				t.Errorf("%d rows for one that went", rows)
			}
		}
		must(t, b.agent.conn.Close())
		if i == 1 || i == 2 {
			heaps = append(heaps, m.Router("A").LiveHeap())
		}
	}
	// For a moment after a restart, the heap may be larger by half.
	m.Router("A").WaitHeap(t, slices.Min(heaps)*3/2)
	slices.Sort(took)
	rig.RecordTime(t, "median time to read all", took[len(took)/2])
	rig.RecordMemory(t, "RSS of the other router", m.Router("A").RSS())
	wait(t, "the other router has only the connections to the controller and to B", func() bool {
		return len(a.agent.query("connection", "identity")) == 2
	})
}
