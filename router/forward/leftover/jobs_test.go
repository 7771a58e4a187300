package leftover

import (
	"testing"

	"sluice/buffers"
	"sluice/links"
)

func TestJobsHoldBackAsFewAsPossible(t *testing.T) {
	const mb = 1 << 20
	type sums = [3]struct{ bytes, largest int64 } // in MiB
	for _, c := range []struct {
		name, tenant, target string
		free                 int64 // of 40 MiB; with 14, the mark is 12
		sums                 sums
		want                 links.Gate
	}{
		{"few jobs", "a", "q", 14, sums{{5, 0}, {5, 5}, {5, 5}}, links.GateOpen},
		{"this queue is full", "a", "q", 14, sums{{12, 0}, {12, 12}, {12, 12}}, links.GateFull},
		{"another queue is full", "a", "q", 14, sums{{}, {25, 25}, {25, 25}}, links.GateOpen},
		{"several queues", "a", "q", 14, sums{{}, {6, 1}, {6, 6}}, links.GateLimited},
		{"many queues", "a", "q", 14, sums{{}, {12, 1}, {12, 12}}, links.GateFull},
		{"anonymous beside many queues", "a", "", 14, sums{{}, {12, 1}, {12, 12}}, links.GateOpen},
		{"anonymous beside one full queue", "a", "", 14, sums{{25, 25}, {25, 25}, {25, 25}}, links.GateOpen},
		{"which takes all memory", "a", "", 4, sums{{25, 25}, {25, 25}, {25, 25}}, links.GateFull},
		{"another user", "a", "q", 14, sums{{}, {}, {25, 25}}, links.GateOpen},
		{"many users", "a", "q", 14, sums{{}, {}, {25, 1}}, links.GateFull},
		{"many users without a tenant", "", "q", 14, sums{{}, {}, {25, 1}}, links.GateLimited},
		{"and hardly any memory", "", "q", 4, sums{{}, {}, {25, 1}}, links.GateFull},
		{"no jobs and no memory", "a", "q", 0, sums{}, links.GateOpen},
	} {
		memory := new(buffers.Pool)
		memory.SetLimit(40 * mb)
		holder := memory.NewHolder(buffers.Client, nil)
		holder.Charge((40 - c.free) * mb)
		charges, user := jobCharges{sums: map[Account]*jobSum{}}, new(Ledger).Account(c.tenant, "ann")
		keys := []Account{user.within(targetJobs, c.target), user.within(userJobs, ""), user.within(tenantJobs, "")}
		for i, s := range c.sums {
			charges.sums[keys[i]] = &jobSum{bytes: s.bytes * mb, largest: s.largest * mb}
		}
		if got := charges.gate(user, c.target, memory); got != c.want {
			t.Errorf("%s: the gate is %d, want %d", c.name, got, c.want)
		}
		holder.Charge(-holder.Held())
	}
}

func TestAllowance(t *testing.T) {
	const mb = 1 << 20
	for _, c := range []struct {
		user, tenant, free int64 // in MiB; the allowance is 2
		want               restraint
	}{
		{0, 1, 20, beyondMark}, {1, 1, 20, rejecting}, {0, 2, 20, rejecting}, {2, 2, 20, workersOnly}, {0, 4, 20, workersOnly},
		{5, 11, 20, workersOnly}, {6, 6, 20, stopped}, {0, 12, 20, stopped}, {2, 2, 7, stopped},
	} {
		memory := new(buffers.Pool)
		memory.SetLimit(64 * mb)
		holder := memory.NewHolder(buffers.Client, nil)
		holder.Charge((64 - c.free) * mb)
		user := new(Ledger).Account("a", "ann")
		charges := jobCharges{sums: map[Account]*jobSum{
			user.within(userJobs, ""):   {bytes: 40 * mb, excess: c.user * mb},
			user.within(tenantJobs, ""): {bytes: 40 * mb, excess: c.tenant * mb},
		}}
		if got := charges.restraint(user, "q", memory); got != c.want {
			t.Errorf("%+v: the restraint is %d", c, got)
		}
		holder.Charge(-holder.Held())
	}
}
