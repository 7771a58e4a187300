package e2e

import (
	"bytes"
	"slices"
	"testing"

	"sluice/amqp/amqptest"
	"sluice/amqp/messaging"
	"sluice/router/control/config"
	"sluice/tests/harness/bubble"
)

// A routed link checks the user-id as any other does, however the message is cut into frames.
func TestLinkRoute_UserID(t *testing.T) {
	body := amqptest.Text("m")
	named := func(user string) []byte {
		m := &messaging.Message{Properties: &messaging.Properties{UserID: []byte(user)}, Body: "m"}
		return bytes.TrimSuffix(encoded(t, m), body)
	}
	own, other := named("anonymous"), named("alice")
	footer := []byte("\x00\x53\x78\xc1\x01\x00")
	const rejected, detached = "disposition settled ~unauthorized-access", "detach ~unauthorized-access"
	for name, c := range map[string]struct {
		message []byte
		frame   int
		proxy   bool
		refusal string
	}{
		"none":              {message: body, frame: 100},
		"own":               {message: slices.Concat(own, body), frame: 100},
		"own in pieces":     {message: slices.Concat(own, body), frame: 1},
		"allowed":           {message: slices.Concat(other, body), frame: 100, proxy: true},
		"other":             {message: slices.Concat(other, body), frame: 100, refusal: rejected},
		"other in pieces":   {message: slices.Concat(other, body), frame: 1, refusal: detached},
		"second properties": {message: slices.Concat(own, other, body), frame: 100, refusal: rejected},
		"behind the body":   {message: slices.Concat(body, other), frame: len(body), refusal: detached},
		"early footer":      {message: slices.Concat(own, footer, body), frame: 100},
		"behind a footer":   {message: slices.Concat(footer, other, body), frame: 100, refusal: rejected},
		"long envelope":     {message: newPosted(t, "orders", "m", 100_000, 0), frame: 16000, refusal: detached},
	} {
		for _, mode := range []string{"interior", "edge"} {
			t.Run(name+"/"+mode, bubbles(func(t *testing.T) {
				o := bubble.Options{LinkRoutes: orders}
				m := bubble.NewMesh(t, o, "B")
				o.Vhosts = everybody(func(g *config.Group) { g.Targets, g.AllowUserIDProxy = []string{"*"}, c.proxy })
				if mode == "edge" {
					m.AddEdge(o, "A").Join(m.Router("B"))
				} else {
					m.Add(o, "A")
					m.Join("B", "A", 1)
				}
				m.Settle()
				l := route(m.Router("A"), jmsBroker(m.Router("B"), "broker"), amqptest.Sending("s", 0, "orders"))
				l.says(amqptest.Flow(0, 0, 10))
				l.client.Until("credit", "flow")
				l.client.Write(amqptest.With(amqptest.Transfer(0, 0), slices.Concat(own, body)))
				l.broker.Message("a good message, which vouches for no other")
				l.client.Stream(amqptest.Transfer(0, 1), c.message, c.frame)
				if c.refusal == "" {
					if _, got, _ := l.broker.Message(""); !bytes.Equal(got, c.message) {
						t.Errorf("the broker got %q", got)
					}
					return
				}
				l.client.Until("", c.refusal)
				if got := l.broker.All("transfer !more !aborted"); len(got) > 0 {
					t.Errorf("the broker got %v", got)
				}
				if c.refusal == rejected {
					l.client.Write(amqptest.With(amqptest.Transfer(0, 2), body))
					l.broker.Message("the link goes on")
				}
			}))
		}
	}
}

// An edge router vouches for the user-id on a routed link, unless its group forbids that.
func TestLinkRoute_UserIDFromEdge(t *testing.T) {
	for name, deny := range map[string]bool{"default": false, "denied": true} {
		t.Run(name, bubbles(func(t *testing.T) {
			m := bubble.NewMesh(t, bubble.Options{LinkRoutes: orders, Vhosts: everybody(func(g *config.Group) {
				g.Sources, g.Targets = []string{"*"}, []string{"*"}
				g.AllowDynamicSource, g.AllowAnonymousSender = true, true
				g.AllowUserIDProxy, g.DenyUserIDProxy = false, deny
			})}, "B")
			m.AddEdge(bubble.Options{LinkRoutes: orders}, "A").Join(m.Router("B"))
			m.Settle()
			message := encoded(t, &messaging.Message{Properties: &messaging.Properties{UserID: []byte("alice")}, Body: "m"})
			l := route(m.Router("A"), jmsBroker(m.Router("B"), "broker"), amqptest.Sending("s", 0, "orders"))
			l.says(amqptest.Flow(0, 0, 10))
			l.client.Until("credit", "flow")
			l.client.Write(amqptest.With(amqptest.Transfer(0, 0), message))
			if deny {
				l.client.Until("", "disposition settled ~unauthorized-access")
			} else {
				l.broker.Message("")
			}

			m.Router("B").Receiver("in", "q", 10)
			m.Settle()
			out := m.Router("A").Sender("out", "q")
			out.Write(amqptest.With(amqptest.Transfer(0, 0), message))
			out.Until("an ordinary address needs allowUserIdProxy", "disposition settled ~unauthorized-access")
		}))
	}
}
