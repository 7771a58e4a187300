//go:build !portable

package driver

import (
	"crypto/tls"
	"io"
	"testing"
	"time"

	"sluice/amqp/transport"
)

func TestUnansweredCloseEndsWithCloseNotify(t *testing.T) {
	s := serve(t, true, transport.Config{}, openOnly{})
	s.settle(t)
	s.Close(nil)
	eventually(t, "the close is written", func() (written bool) {
		s.Do(func(*transport.Conn) { written = !s.writing })
		return written
	})
	s.Do(func(*transport.Conn) { s.closeBy = time.Now() })
	s.tick()
	_ = s.result(t)

	// crypto/tls also takes the end of TCP for the end of TLS, so look at the last record: an alert has 2 bytes.
	records := must(io.ReadAll(s.peer.(*tls.Conn).NetConn()))
	const header, alert = 5, 2 + 1 + 16 // with its type and the tag of the cipher
	size := 0
	for ; len(records) >= header; records = records[header+size:] {
		size = int(records[3])<<8 | int(records[4])
	}
	if size != alert {
		t.Errorf("the last record has %d bytes, and is no close_notify", size)
	}
}
