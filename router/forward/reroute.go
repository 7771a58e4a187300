package forward

// Rerouted repeats the credit messages that have had no answer, because paths have changed.
func (a *Address) Rerouted() {
	at := now(nil)
	a.mu.Lock()
	if x := a.share; x != nil {
		if x.demand != nil {
			x.demand.Rerouted(at)
		}
		if x.supply != nil {
			x.supply.Rerouted(at)
		}
	}
	a.mu.Unlock()
	a.Tick()
}
