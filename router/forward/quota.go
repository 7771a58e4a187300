package forward

import "sluice/links"

// Receivers whose unsettled messages have reached their quota (links/kept.go).

// sweepQuotas offers messages to receivers whose quota may have grown with the free memory. It reports
// whether there are any.
func (a *Address) sweepQuotas() (found bool) {
	if a.waits.count == 0 || a.retained.Load() == 0 {
		return false
	}
	for _, s := range a.dests.list {
		if bytes, full := s.Kept(); bytes >= littleBytes && !full && s.credit() > 0 {
			a.dests.offer(s)
			found = true
		}
	}
	return found
}

// A FullReceiver has credit, and gets no messages until it settles some.
type FullReceiver struct {
	Link  *links.Sender // nil for the receivers at another interior router
	Bytes int64
}

// FullReceivers returns those that keep messages of the address waiting.
func (a *Address) FullReceivers() (list []FullReceiver) {
	if a.retained.Load() == 0 {
		return nil
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.waits.count == 0 && a.wanted() == 0 {
		return nil
	}
	for _, s := range a.dests.list {
		if bytes, full := s.Kept(); full && (s.far() || s.credit() > 0) {
			list = append(list, FullReceiver{s.Link(), bytes})
		}
	}
	return list
}
