package config

import "time"

// The default idle timeouts. Some client libraries send no heartbeats while the application works, and a hidden browser tab
// sends only one a minute.
const (
	// RouterIdleTimeout is for routers and brokers. Qpid Dispatch uses it for clients too.
	RouterIdleTimeout  = 16 * time.Second
	clientIdleTimeout  = 60 * time.Second
	browserIdleTimeout = 150 * time.Second
)

const (
	// DefaultFrameSize is the max-frame-size in bytes where neither the configuration nor Listener.FrameSize gives another.
	DefaultFrameSize = 16 << 10
	// largeFrameSize takes less CPU time for large messages. A stalled sender can fill its first window with such frames.
	// With 64 KiB, that alone would take an otherwise idle router above 50 MiB of resident memory. The payload of such a frame
	// fits into three frames of the default size between routers, whereas one of 48 KiB would leave a few bytes for a fourth.
	largeFrameSize = 47 << 10
	// smallFrameSize is the least that the router chooses. It has room for an ordinary attach frame.
	smallFrameSize = 2 << 10
	// firstWindowFrames is the size of a session's first window with default settings.
	firstWindowFrames = defaultSessionBytes / DefaultFrameSize
)

// applyClientDefaults sets the defaults in which listeners for clients differ from those for routers and brokers.
func applyClientDefaults(e *entity, l *Listener) {
	if l.Role != RoleNormal {
		return
	}
	l.MaxFrameSizeOmitted = e.get("maxFrameSize") == nil
	l.IdleTimeoutOmitted = e.get("idleTimeoutSeconds") == nil
	if l.IdleTimeoutOmitted {
		l.IdleTimeout = clientIdleTimeout
		if l.HTTP {
			l.IdleTimeout = browserIdleTimeout
		}
	}
}

// ChoosesFrameSize reports whether the router chooses the listener's frame size. It does not if a program has changed
// MaxFrameSize after loading the configuration.
func (l *Listener) ChoosesFrameSize() bool {
	return l.MaxFrameSizeOmitted && l.MaxFrameSize == DefaultFrameSize
}

// FrameSize returns the max-frame-size for a new connection. Its arguments are the results of buffers.Pool.Promises.
//
// A session's window counts frames, and each message takes at least one. A client that sends a batch and closes at once loses
// the messages beyond its first window. So the router chooses a size at which it can promise the memory for a complete first
// window, unless the window is configured. Only a low memory limit leads to small frames, and not the number of connections,
// so that a client's attach frame either always fits or never does.
func (l *Listener) FrameSize(promise, maxPromise int64) uint32 {
	if !l.ChoosesFrameSize() || l.FixedWindows().SessionBytes || l.MaxSessionFrames != 0 {
		return l.MaxFrameSize
	}
	if promise >= firstWindowFrames*largeFrameSize {
		return largeFrameSize
	}
	wholeKiB := maxPromise / firstWindowFrames >> 10 << 10
	return uint32(min(max(wholeKiB, smallFrameSize), DefaultFrameSize))
}
