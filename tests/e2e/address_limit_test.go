package e2e

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"sluice/amqp"
	. "sluice/amqp/amqptest"
	"sluice/amqp/encoding"
	"sluice/tests/harness/bubble"
	"sluice/tests/harness/slow"
)

func wantProblemText(t *testing.T, r *bubble.Router, text string) {
	t.Helper()
	if p := r.Inside().Problems(); len(p) != 1 || p[0].Kind != "address-limit" || !strings.Contains(p[0].Text, text) {
		t.Errorf("router %s has the problems %+v, want one with %q", r.ID, p, text)
	}
}

// Long names fill the 16 MiB of a router's announcement. What an edge router attaches meanwhile is reachable afterwards.
func TestAddressLimit_EndsWithThePeak(t *testing.T) {
	slow.Test(t)
	synctest.Test(t, func(t *testing.T) {
		m := bubble.NewMesh(t, bubble.Options{}, "A", "B").Line()
		a, b, e := m.Router("A"), m.Router("B"), m.AddEdge(bubble.Options{}, "E")
		e.Join(b)
		name := func(prefix string) string { return prefix + strings.Repeat("x", 4000) }
		var peak []*Peer
		for i := 0; len(problems(b)) == 0; i++ {
			if i == 50 {
				t.Fatal("no limit was reached")
			}
			peak = append(peak, b.Connect(fmt.Sprint("peak", i)))
			for handle := range uint32(100) {
				peak[i].Write(Receiving(fmt.Sprint(handle), handle, name(fmt.Sprintf("%02d.%02d", i, handle))))
			}
			time.Sleep(100 * time.Millisecond)
		}
		service := e.Connect("service")
		for handle := range uint32(64) { // which the edge router accepts in any case
			service.Attach(Receiving(fmt.Sprint(handle), handle, name(fmt.Sprint("edge.", handle))))
		}
		time.Sleep(time.Second)
		wantProblemText(t, b, "16.0 MiB of address names")
		wantProblemText(t, e, "the interior router has no room")

		for _, p := range peak[:3] {
			p.Drop()
		}
		time.Sleep(3 * time.Second)
		wantProblems(t, "there is room", b)
		wantProblems(t, "there is room", e)
		for handle := range 64 {
			if a.Address(name(fmt.Sprint("edge.", handle))) == nil {
				t.Fatalf("address %d of the edge router is not known", handle)
			}
		}
	})
}

func TestAddressLimit_Summaries(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := bubble.NewMesh(t, topicOptions, "A", "B").Line().Router("B")
		selector := encoding.Described{Descriptor: amqp.Symbol("apache.org:selector-filter:string"), Value: "k = '" + strings.Repeat("x", 2800) + "'"}
		subscribe := func(container string, n uint32) *Peer {
			p := b.Connect(container)
			for handle := range n {
				a := Receiving(fmt.Sprint(handle), handle, fmt.Sprintf("t/%s/%03d", container, handle))
				a.Source.Filter = orPanic(encoding.AppendAny(nil, encoding.Map{{Key: amqp.Symbol("s"), Value: selector}}))
				p.Attach(a)
			}
			time.Sleep(time.Second)
			return p
		}
		peak := subscribe("peak", 200)
		wantProblems(t, "within the budget", b)
		subscribe("late", 100)
		wantProblemText(t, b, "1 MiB of announced filters")
		if subscribe("light", 1); b.Inside().Network.Unsummarized("M0t/light/000") {
			t.Error("the filter of a light client is not announced")
		}

		peak.Drop()
		time.Sleep(time.Second)
		wantProblems(t, "there is room", b)
		for i := range 100 {
			if key := fmt.Sprintf("M0t/late/%03d", i); b.Inside().Network.Unsummarized(key) {
				t.Errorf("%s has no summary", key)
			}
		}
	})
}
