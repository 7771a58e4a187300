package e2e

import (
	"strings"
	"testing"
	"testing/synctest"

	"sluice/amqp"
	. "sluice/amqp/amqptest"
	"sluice/amqp/encoding"
	"sluice/amqp/frames"
	"sluice/router/control/config"
	"sluice/tests/harness/bubble"
)

func TestConnectorHostname_PerClientAndFailover(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		wantHostname := func(which string, p *Peer) *Peer {
			t.Helper()
			var open frames.Open
			login(p).Decode(&open)
			if open.Hostname != "vhost:prod" {
				t.Errorf("the %s connection asks for %q", which, open.Hostname)
			}
			return p
		}
		r := bubble.New(t, bubble.Options{LinkRoutes: orders})
		first := wantHostname("first", r.Accept(config.Connector{Role: config.RoleRouteContainer, Hostname: "vhost:prod", ConnectionPerClient: true}))
		open := Open("broker")
		open.Properties = encodedMap("failover-server-list", []any{encoding.Map{
			{Key: amqp.Symbol("network-host"), Value: "peer"}, {Key: amqp.Symbol("port"), Value: "5673"}, {Key: amqp.Symbol("hostname"), Value: "backup"},
		}})
		first.Write(open)
		wait(1)

		pooled, backup := r.Await("peer:"+string(config.RoleRouteContainer)), r.Await("peer:5673")
		r.Connect("client").Write(Sending("s", 0, "orders"))
		wantHostname("client's", pooled()).Drop()
		first.Drop()
		wantHostname("failover", backup()).Drop()
	})
}

// Qpid Broker-J refuses with a max-frame-size of 0. Other sizes below the minimum are still errors.
func TestConnectorHostname_Refusal(t *testing.T) {
	for size, want := range map[uint32]string{0: "Unknown hostname", 511: "max-frame-size", 512: "Unknown hostname"} {
		synctest.Test(t, func(t *testing.T) {
			r := bubble.New(t, bubble.Options{})
			broker := r.Accept(config.Connector{Role: config.RoleRouteContainer, Hostname: "missing"})
			login(broker)
			open := Open("broker")
			open.MaxFrameSize = size
			broker.Write(open, &frames.Close{Error: amqp.Errorf(amqp.CondNotFound, "Unknown hostname")})
			broker.Until("", "close")
			broker.Drop()
			synctest.Wait()
			if got := r.Connectors()[0].Message; !strings.Contains(got, want) {
				t.Errorf("with max-frame-size %d, the status is %q, want %q", size, got, want)
			}
		})
	}
}
