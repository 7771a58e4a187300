package mesh

// Omitted is told of the keys of one other router that the engine has left out for lack of room.
type Omitted interface {
	Add(key string)
	// Remove is called for a key that has been stored after all, or has been withdrawn. Add may not have been called for it.
	Remove(key string)
	// Close withdraws all keys. No call follows.
	Close()
}

// WatchOmitted has the engine call begin when it first leaves a key of a router out, and pass that router's omitted keys to the result.
// It is called before the first event.
func (e *Engine) WatchOmitted(begin func() Omitted) { e.beginOmitted = begin }

func (e *Engine) noteOmitted(r *router, key string) {
	if e.beginOmitted == nil {
		return
	}
	if r.mobile.omitted == nil {
		r.mobile.omitted = e.beginOmitted()
	}
	r.mobile.omitted.Add(key)
}

func (a *remoteAddresses) forgetOmitted(key string) {
	if a.omitted != nil {
		a.omitted.Remove(key)
	}
}

// withdrawOmitted is forgetOmitted for a key that its router has withdrawn. The record may be too coarse to notice that it was the last.
func (a *remoteAddresses) withdrawOmitted(key string) {
	a.forgetOmitted(key)
	if a.missing == 0 {
		a.takeOmitted()()
	}
}

// takeOmitted begins a new record of omitted keys, and returns the function that withdraws the earlier one.
func (a *remoteAddresses) takeOmitted() (withdraw func()) {
	earlier := a.omitted
	a.omitted = nil
	if earlier == nil {
		return func() {}
	}
	return earlier.Close
}
