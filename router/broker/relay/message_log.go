package relay

import "sluice/links"

// logEntry begins the entry of the message log for the message whose first frame is f. It returns nil unless the log is on, and the
// message comes from the client that has attached the link.
func (r *Receiver) logEntry(f *frame) *links.LogEntry {
	q := &r.relay.request
	if !q.Budgets.Log.On() || r.Far() || r.relay.coordinator != nil {
		return nil
	}
	return &links.LogEntry{ID: links.MessageIDIn(f.payload.Bytes(), f.MessageFormat), Address: q.Info.Address}
}

// writeLog completes and writes e, unless it is nil.
func (r *Receiver) writeLog(e *links.LogEntry, result links.Result, reason string) {
	if e != nil {
		e.Result, e.Reason = result, reason
		r.relay.request.Budgets.Log.Write(*e)
	}
}

// logEnd writes the entry for a delivery that is settled with its sender.
func (r *Receiver) logEnd(d *delivery) {
	switch {
	case d.logged == nil:
	case d.fate == links.FatePresettled:
		r.writeLog(d.logged, links.ResultUnknown, "it was settled, or its link ended, without an outcome")
	case d.fate == links.FateDropped:
		r.writeLog(d.logged, d.fate.Result(), "its transfer was aborted")
	case d.fate == links.FateAccepted && d.posting != nil:
		r.writeLog(d.logged, links.ResultPosted, "")
	default:
		r.writeLog(d.logged, d.fate.Result(), "")
	}
}
