package transport

import "time"

// DefaultCloseTimeout is how long a peer may take to answer a close.
//
// Deprecated: Use driver.CloseTimeout.
const DefaultCloseTimeout = 2 * time.Second

// Relieve reopens the incoming window if memory allows.
//
// Deprecated: Use [Conn.Relieve].
func (s *Session) Relieve() { s.Pulled(0) }

// Answered reports whether the link is no longer waiting for the peer to accept it.
//
// Deprecated: Implement [Initiated] to be notified of the answer.
func (e *Endpoint) Answered() bool { return e.state != attachSent && e.state != attachRefused }
