package e2e

import (
	"strings"
	"testing"
	"testing/synctest"

	"sluice/amqp"
	. "sluice/amqp/amqptest"
	"sluice/amqp/encoding"
	"sluice/router/control/config"
	"sluice/tests/harness/bubble"
)

// A broker on the router's machine needs no TLS, but the failover address that it names may be on another machine.
func TestFailoverSendsNoPasswordInClearText(t *testing.T) {
	for _, allowed := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			r := bubble.New(t, bubble.Options{})
			local, remote := r.Await("localhost:1"), r.Await("elsewhere:2")
			connector := config.Connector{
				Host: "localhost", Port: "1", Role: config.RoleRouteContainer, SASLUsername: "u", SASLPassword: "p", AllowInsecure: allowed,
			}
			if err := r.CreateConnector(connector); err != nil {
				t.Fatal(err)
			}
			broker := local()
			login(broker)
			open := Open("broker")
			open.Properties = encodedMap("failover-server-list", []any{encoding.Map{
				{Key: amqp.Symbol("network-host"), Value: "elsewhere"}, {Key: amqp.Symbol("port"), Value: "2"}, {Key: amqp.Symbol("hostname"), Value: "localhost"},
			}})
			broker.Write(open)
			wait(1)
			broker.Drop()
			backup := remote()
			defer backup.Drop()
			synctest.Wait()
			if allowed {
				login(backup)
			}
			if status := r.Connectors()[0].Message; strings.Contains(status, "in clear text") == allowed {
				t.Errorf("with allowInsecure %v, the status is %q", allowed, status)
			}
		})
	}
}
