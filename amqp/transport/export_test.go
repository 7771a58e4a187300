package transport

// State is the name of the endpoint's state, as in the table at endpointState.
func (e *Endpoint) State() string {
	return [...]string{"attach sent", "refused", "attach received", "attached", "detach sent", "detach received", "gone"}[e.state]
}

// State is the name of the connection's state.
func (c *Conn) State() string {
	return [...]string{"header", "sasl", "pending", "open wait", "opened", "close sent", "end"}[c.state]
}
