package credit

// restart makes a running repeat due now, and resets its backoff.
func (r *repeat) restart(now int64, to *Router) {
	if r.runs() {
		r.at, r.wait = now, to.patience()/4
	}
}

// Rerouted has the next Tick repeat unanswered NEEDs, which may be lost with an old path.
func (d *Demand) Rerouted(now int64) {
	for _, g := range d.ledgers.engaged {
		g.repeat.restart(now, g.router)
		d.next = Sooner(d.next, g.repeat.at)
	}
}

// Rerouted has the next Tick repeat unanswered recalls.
func (s *Supply) Rerouted(now int64) {
	for a := range s.ledgers.All {
		a.recall.restart(now, a.router)
		s.schedule(a, a.recall.at)
	}
}
