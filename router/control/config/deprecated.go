package config

// IncomingWindow returns the session window in frames that the limits allow.
//
// Deprecated: Use transport.Session.Window.
func (l *Limits) IncomingWindow(maxFrameSize uint32) uint32 {
	const minWindow = 8
	window := uint32(minWindow)
	if maxFrameSize > 0 {
		if w := l.SessionBytes / int64(maxFrameSize); w > int64(window) {
			window = uint32(min(w, 1<<31-1))
		}
	}
	if l.MaxSessionFrames > 0 && window > l.MaxSessionFrames {
		window = l.MaxSessionFrames
	}
	return window
}
