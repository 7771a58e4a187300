package transaction

import (
	"bytes"
	"cmp"
	"slices"

	"sluice/amqp/messaging"
	"sluice/links"
	"sluice/links/settle"
)

// The loopback link of an outbox logs its messages like any link, except for those that are released or modified, which the outbox may
// send again. This file logs these once they are given up, and the messages that are never sent.

// A logged is what the message log needs of a held message, whose frames may be freed before it ends.
type logged struct {
	log   *links.MessageLog
	entry links.LogEntry
}

// noteForLog reads the ID and the address of m, if the log is on. Payload is the frame that is about to be added to m.
func (m *message) noteForLog(r *links.Receiver, payload []byte) {
	earlier := m.size - int64(len(payload))
	if earlier == 0 && r.MessageLog().On() {
		m.logged = &logged{log: r.MessageLog(), entry: links.LogEntry{Address: r.Info().Address}}
	}
	if m.logged == nil || m.logged.entry.ID != "" || earlier >= maxEnvelope || len(m.frames) >= maxLoggedFrames {
		return
	}
	head := message{frames: [][]byte{append(bytes.Join(m.frames, nil), payload[:min(len(payload), maxEnvelope)]...)}, format: m.format}
	envelope, _ := head.envelope()
	m.logged.entry.ID = links.MessageIDIn(head.frames[0], m.format)
	m.logged.entry.Address = cmp.Or(m.logged.entry.Address, settle.Clip(string(envelope.To)))
}

// maxLoggedFrames is how many frames of a message are searched for its ID. Each search reads all earlier frames again.
const maxLoggedFrames = 16

// writeLog writes the entry for m, unless that has been done.
func (m *message) writeLog(result links.Result, reason string) {
	if l := m.logged; l != nil {
		m.logged = nil
		l.entry.Result, l.entry.Reason = result, reason
		l.log.Write(l.entry)
	}
}

// logFailure logs a message that the outbox gives up. It is lost if its transaction has been committed.
func (o *outbox) logFailure(m *message, reason string) {
	result := links.ResultRolledBack
	if o.holding.hasForwarded && o.committed(m) {
		result = links.FateDropped.Result()
	}
	m.writeLog(result, reason)
}

// logUnsent logs the messages that the outbox is about to discard.
func (o *outbox) logUnsent() {
	reason := cmp.Or(o.holding.problem, o.holding.x.reason)
	if o.holding.hasForwarded {
		reason = cmp.Or(reason, "it could not be forwarded")
	}
	for _, m := range slices.Concat(o.released, o.queue) {
		o.logFailure(m, reason)
	}
}

// withoutFailures returns the log for the loopback link of an outbox. The outcomes on that link are not those that the client gets.
func withoutFailures(log *links.MessageLog) *links.MessageLog {
	if log == nil {
		return nil
	}
	return &links.MessageLog{Enabled: log.Enabled, Write: func(e links.LogEntry) {
		if e.Told != messaging.StateReleased && e.Told != messaging.StateModified {
			e.Told = messaging.StateNone
			log.Write(e)
		}
	}}
}
