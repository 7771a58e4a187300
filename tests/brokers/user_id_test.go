package brokers

import (
	"strings"
	"testing"

	"sluice/tests/harness"
)

// RabbitMQ takes a message in the name of a router's client only if the connector's user has the tag impersonator.
//
//ci:clients
func TestRabbitUserID(t *testing.T) {
	r := sharedRabbit(t)
	user := unique("router")
	r.control("add_user", user, "secret")
	r.control("set_permissions", user, ".*", ".*", ".*")
	connector := strings.Replace(r.connector("secret"), "saslUsername: guest", "saslUsername: "+user, 1)
	for _, tag := range []string{"administrator", "impersonator"} {
		t.Run(tag, func(t *testing.T) {
			r.control("set_user_tags", user, tag)
			queue := "/queues/" + unique("named")
			r.declare(t, queue, nil)
			waypoint := "address {\n prefix: events\n waypoint: yes\n}\nautoLink {\n address: events\n direction: out\n connection: rabbit\n externalAddress: " + queue + "\n}\n"
			m := place{"", harness.Line(1), "A", "A"}.start(t, connector+routes(" connection: rabbit", "queues")+waypoint, "")
			waitForRoute(t, m.Addr("A"), queue)
			for _, address := range []string{"events", queue} {
				c := dial(t, m.Addr("A"))
				outcome := c.send(c.sender(address), forged())
				t.Log(address, outcome)
				if accepted := outcome == "accepted"; accepted != (tag == "impersonator") {
					t.Errorf("%s: %s", address, outcome)
				}
			}
			var names []string
			for _, m := range r.leftovers(t, queue) {
				names = append(names, string(m.Properties.UserID))
			}
			if got, want := strings.Join(names, " "), map[string]string{"impersonator": "somebody somebody"}[tag]; got != want {
				t.Errorf("the queue has messages of %q, want %q", got, want)
			}
		})
	}
}
