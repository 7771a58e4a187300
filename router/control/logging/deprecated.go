package logging

// SetLevels sets the levels of one module.
//
// Deprecated: Use [Logs.Set].
func (l *Logs) SetLevels(m Module, levels Mask) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.opts.Levels = nil
	l.settings[m].Enable = &levels
	l.publishLocked()
}
