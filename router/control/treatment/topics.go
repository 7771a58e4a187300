package treatment

// Version changes whenever the rules do.
func (r *Rules) Version() uint64 {
	r.mu.RLock()
	defer r.mu.RUnlock()
	return r.version
}

// HasTopics reports whether some address section has the distribution topic.
func (r *Rules) HasTopics() bool {
	r.mu.RLock()
	defer r.mu.RUnlock()
	return len(r.topics) > 0
}
