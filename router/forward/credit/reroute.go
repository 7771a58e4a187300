package credit

// Routers exchange credit records for an address: its Demand asks for credit, and its Supply grants and recalls it. When the
// paths through the network change, such records may have been lost on an old path. The functions in this file repeat the
// unanswered records without waiting for their backoff. The caller holds the lock of the address.

// restart makes a running retransmission timer due now, and resets its backoff.
func (r *repeat) restart(now int64, to *Router) {
	if r.runs() {
		r.at, r.wait = now, to.patience()/4
	}
}

// Rerouted makes the next Tick repeat the unanswered requests for credit (NEED records).
func (d *Demand) Rerouted(now int64) {
	for _, g := range d.ledgers.engaged {
		g.repeat.restart(now, g.router)
		d.next = Sooner(d.next, g.repeat.at)
	}
}

// Rerouted makes the next Tick repeat the unanswered recalls, which ask other routers to return their unused credit.
func (s *Supply) Rerouted(now int64) {
	for a := range s.ledgers.All {
		a.recall.restart(now, a.router)
		s.schedule(a, a.recall.at)
	}
}
