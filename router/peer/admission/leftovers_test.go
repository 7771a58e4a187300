package admission

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rs/zerolog"

	"sluice/buffers"
	"sluice/router/address"
	"sluice/router/forward"
	"sluice/router/forward/table"
)

func TestQueuesThatAUserMayMake(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		rt, memory := new(Router), new(buffers.Pool)
		rt.Table = table.New(func(address.Address) forward.Treatment { return forward.Treatment{WorkQueue: true, Priority: -1} })
		memory.SetLimit(64 << 10) // enough for four queues of a user, and five of a tenant
		rt.Table.SetMemory(memory)
		made := 0
		makeQueue := func(tenant Tenant, user string) string {
			c := NewConnection(rt, nil, zerolog.Nop(), nil, nil)
			c.Tenant, c.User = tenant, user
			made++
			return found(rt.makeQueue(address.Parse(fmt.Sprint("q", made), rt.Identity), c.leftovers()))
		}
		for _, want := range []string{"M0q1", "M0q2", "M0q3", "M0q4", "amqp:resource-limit-exceeded"} {
			equal(t, "one user", makeQueue("", "ada"), want)
		}
		equal(t, "another user", makeQueue("", "bob"), "M0q6")
		equal(t, "the same name in a tenant", makeQueue("acme/", "ada"), "M0q7")
		time.Sleep(2 * time.Second)
		equal(t, "queues that got no job stop counting", makeQueue("", "ada"), "M0q8")
	})
}
