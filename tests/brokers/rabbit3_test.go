package brokers

import "testing"

// RabbitMQ 3.10 speaks AMQP 1.0 through a plugin, whose handling of drains,
// detaches and deleted queues needs workarounds in the router and the commands.
func TestRabbit3Smoke(t *testing.T) {
	r := newRabbit(t, "3.10", "rabbitmq_amqp1_0", "kept")
	t.Cleanup(r.close)
	r.use(t)
	addr := places()[0].start(t, r.connector("guest")+toRabbit, elsewhere).Addr("A")
	large(t, addr, "q.large", 50_000_000)
	refused(t, addr)
	deleted(t, r, addr, "q.deleted")
	drains(t, r)
	commands(t, r, "answers")
}
