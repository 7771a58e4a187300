package relay

import (
	"errors"
	"testing"

	"sluice/amqp/frames"
	"sluice/amqp/messaging"
	"sluice/amqp/transport"
	"sluice/buffers"
)

func TestFindUserID_FirstFrame(t *testing.T) {
	const (
		header     = "\x00\x53\x70\x45"
		properties = "\x00\x53\x73\xc0\x07\x02\x40\xa0\x03bob"
	)
	for _, c := range []struct {
		name, payload string
		more          bool
		id            string
		err           error
		found         bool
	}{
		{"properties", header + properties, false, "bob", nil, true},
		{"only a header", header, false, "", nil, true},
		{"header, more follows", header, true, "", nil, false},
		{"truncated properties", header + properties[:9], false, "", messaging.ErrIncomplete, true},
		{"part of the properties, more follows", header + properties[:9], true, "", nil, false},
	} {
		r := &Receiver{end: end{conn: new(transport.Conn)}}
		chunk := buffers.GetChunk(nil, len(c.payload))
		id, err := r.findUserID(&frame{Transfer: frames.Transfer{More: c.more}, first: true, payload: chunk.Slice(0, copy(chunk.Bytes(), c.payload))})
		if string(id) != c.id || !errors.Is(err, c.err) || r.check.found != c.found {
			t.Errorf("%s: got %q, %v, found %v; want %q, %v, %v", c.name, id, err, r.check.found, c.id, c.err, c.found)
		}
	}
}
