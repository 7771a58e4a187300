package links

import (
	"sluice/amqp"
	"sluice/amqp/transport"
)

// This file records aborted deliveries for management. Many client libraries stop receiving after one, so a stuck receiver may be
// the victim of another client's broken upload. The records do not affect forwarding.

// An abortRecord describes an outgoing link at its last aborted delivery. It is immutable.
type abortRecord struct {
	size     int64 // bytes of the message that had arrived; 0 if that is not known
	counters Counters
	granted  amqp.SequenceNo
}

// StreamCounts returns the number of aborted deliveries to clients and brokers, and the number of messages that were streamed
// despite wholeBytes, for lack of memory.
func (l *Ledger) StreamCounts() (aborts, fallbacks uint64) {
	return l.aborts.Load(), l.fallbacks.Load()
}

// countFallback counts a message that is streamed because there is no memory to gather it.
func countFallback(conn *transport.Conn) {
	if l := LedgerOf(conn); l != nil {
		l.fallbacks.Add(1)
	}
}

// fallbacksOf returns the count of countFallback.
func fallbacksOf(conn *transport.Conn) uint64 {
	if l := LedgerOf(conn); l != nil {
		return l.fallbacks.Load()
	}
	return 0
}

// noteAbort records that the link has aborted a message of which size bytes had arrived. It skips links to other routers and to
// the router's own services. It is called under the lock of the link's connection.
func (s *Sender) noteAbort(size int64) {
	l := LedgerOf(s.conn)
	if l == nil || s.isInternal() {
		return
	}
	l.aborts.Add(1)
	s.failures.ensureRecord().abort = &abortRecord{size: size, counters: s.Counters, granted: s.Granted()}
}

// StoppedAfterAbort reports whether the receiver of an outgoing link has made no progress since an aborted delivery. If so, it
// also returns how many bytes of that message had arrived, and whether later messages have timed out. The argument is the number
// of deliveries that are unsettled on the link now.
func (s *Status) StoppedAfterAbort(unsettled int) (stopped bool, size int64, timesOut bool) {
	a := s.abort
	if a == nil {
		return false, 0, false
	}
	later := s.Counters.Deliveries - a.counters.Deliveries
	timedOut := s.Counters.TimedOut - a.counters.TimedOut
	if unanswered := uint64(unsettled) + timedOut; unanswered > 0 {
		stopped = unanswered == later // more would include a message from before the abort
	} else {
		// A pre-settled message gets no outcome, so only new credit shows that it was processed.
		onlyPresettled := later == s.Counters.Presettled-a.counters.Presettled
		stopped = onlyPresettled && s.Credit == 0 && s.Granted == a.granted
	}
	return stopped, a.size, stopped && timedOut > 0
}
