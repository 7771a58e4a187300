package client

import (
	"bytes"
	"net"
	"slices"
	"testing"

	"sluice/amqp/amqptest"
	"sluice/amqp/frames"
)

type recordingConn struct {
	net.Conn
	written [][]byte
}

func (c *recordingConn) Write(p []byte) (int, error) {
	c.written = append(c.written, bytes.Clone(p))
	return len(p), nil
}

func TestAttachWaitsForTheDetachOfItsHandle(t *testing.T) {
	attach := func(channel uint16, name string) []byte {
		return frames.AppendFrame(nil, 0, channel, amqptest.Sending(name, 1, "a"))
	}
	written := [][]byte{
		0: []byte("AMQP\x00\x01\x00\x00"),
		1: attach(0, "refused"),
		2: attach(0, "early"),
		3: attach(1, "in another session"),
		4: frames.AppendHeartbeat(nil),
		5: frames.AppendFrame(nil, 0, 0, amqptest.Detach(1, true)),
		6: frames.AppendFrame(nil, 0, 0, amqptest.Detach(1, false)),
		7: attach(0, "after a detach"),
		8: frames.AppendFrame(nil, 0, 0, new(frames.End)),
		9: attach(0, "in a new session"),
	}
	socket := new(recordingConn)
	guard := guardHandles(socket)
	for _, frame := range written {
		if n, err := guard.Write(frame); n != len(frame) || err != nil {
			t.Fatal(n, err)
		}
	}
	var order []int
	for _, frame := range socket.written {
		order = append(order, slices.IndexFunc(written, func(b []byte) bool { return bytes.Equal(b, frame) }))
	}
	if want := []int{0, 1, 3, 4, 5, 2, 6, 7, 8, 9}; !slices.Equal(order, want) {
		t.Errorf("the frames left in the order %v, want %v", order, want)
	}
}
