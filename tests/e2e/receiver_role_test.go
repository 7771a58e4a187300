package e2e

import (
	"bytes"
	"fmt"
	"slices"
	"testing"
	"time"

	. "sluice/amqp/amqptest"
	"sluice/amqp/encoding"
	"sluice/router/control/config"
	"sluice/tests/harness/bubble"
)

func TestRoleIsSentAtAttachAndOnChange(t *testing.T) {
	bubbles(func(t *testing.T) {
		r := bubble.New(t, bubble.Options{Addresses: []config.Address{{Prefix: "q", SingleActive: true}}})
		wantRoles := func(p *Peer, want ...bool) {
			t.Helper()
			var got []bool
			for range 3 {
				echo := Flow(0, 0, 1)
				echo.Echo = true
				p.Write(echo)
				for _, f := range p.All("flow") {
					if _, value, found := bytes.Cut(f.Raw, []byte("rabbitmq:active")); found {
						got = append(got, bytes.HasPrefix(value, encoding.AppendBool(nil, true)))
					}
				}
			}
			if !slices.Equal(got, want) {
				t.Errorf("got %v, want %v", got, want)
			}
		}
		first, second := r.Connect("first"), r.Connect("second")
		first.Attach(Receiving("a", 0, "q"))
		second.Attach(Receiving("b", 0, "q"))
		wantRoles(first, true)
		wantRoles(second, false)
		first.Goodbye()
		wantRoles(second, true)
	})(t)
}

// Each hub of "sluice mesh" has a listener for interior routers, so the list of sites decides.
func TestHubWaitsOnlyForInteriorSites(t *testing.T) {
	for _, interior := range []bool{false, true} {
		t.Run(fmt.Sprint("interior=", interior), bubbles(func(t *testing.T) {
			o := bubble.Options{Addresses: []config.Address{{Prefix: "q", SingleActive: true}}}
			m := bubble.NewMesh(t, o)
			m.Enroll()
			hub := m.Add(o, "hub")
			m.AddEdge(o, "edge")
			if interior {
				m.Add(o, "other")
			}
			hub.Stop()
			hub = hub.Restart()
			p := hub.Connect("worker")
			p.Attach(Receiving("a", 0, "q"))
			time.Sleep(time.Second)
			p.WantAnything()
			if waits := hub.Address("q").Receivers() == 0; waits != interior {
				t.Errorf("the hub waits: %t", waits)
			}
		}))
	}
}
