package table

import (
	"sluice/router/address"
	"sluice/router/forward"
)

// Preview is Find for a trace: it wakes nothing. For a dormant address it returns a stand-in that is in no table and
// must get no messages. With orNew it does so for an unknown address too, as a sender's attach would make it.
func (t *Table) Preview(name address.Address, orNew bool) *forward.Address {
	a, d := t.Peek(name)
	switch {
	case d != nil:
		a = t.standIn(name, t.Treatment(name, d))
		a.Preview().SetFar(d.Route.Far(a.Distribution))
	case a == nil && orNew:
		a = t.standIn(name, t.treatment(name))
	}
	return a
}

func (t *Table) standIn(name address.Address, treatment forward.Treatment) *forward.Address {
	hooks := forward.Hooks{Exchange: t.Exchange}
	if treatment.DeadLetter != "" { // to name the dead-letter address; a stand-in must not join the table's own active set
		hooks.Active = &forward.ActiveSet{FailedJobs: t.shards[0].active.FailedJobs}
	}
	a := forward.NewAddress(name.Key(), treatment, hooks)
	t.Topics.Adopt(a)
	return a
}

// Paused reports whether senders to the address wait for a change of its settings.
func (c *Changes) Paused(text string) (paused bool) {
	c.withPause(text, func(*shard, *pause) { paused = true })
	return paused
}
