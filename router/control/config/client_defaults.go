package config

import "time"

// The default idle timeouts. Some client libraries send no heartbeats while the application works, and a hidden browser tab
// sends only one a minute.
const (
	// RouterIdleTimeout is for routers and brokers. Qpid Dispatch and sluice 0.8 use it for clients too.
	RouterIdleTimeout  = 16 * time.Second
	clientIdleTimeout  = 60 * time.Second
	browserIdleTimeout = 150 * time.Second
)

// applyClientDefaults sets the defaults in which listeners for clients differ from those for routers and brokers.
func applyClientDefaults(e *entity, l *Listener) {
	if l.Role != RoleNormal {
		return
	}
	l.IdleTimeoutOmitted = e.get("idleTimeoutSeconds") == nil
	if l.IdleTimeoutOmitted {
		l.IdleTimeout = clientIdleTimeout
		if l.HTTP {
			l.IdleTimeout = browserIdleTimeout
		}
	}
}
