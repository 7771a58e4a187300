package live

import (
	"net"
	"testing"

	"sluice/amqp/driver"
	"sluice/amqp/frames"
	"sluice/amqp/transport"
	"sluice/links"
)

func TestConnectionOf_LinkWithoutARecord(t *testing.T) {
	connect := func(id uint64) (*Connection, *links.Sender) {
		pipe, _ := net.Pipe()
		d, s := driver.New(pipe, nil, driver.Options{}, transport.Config{}, nil), new(links.Sender)
		// A loopback endpoint ties the sender to the connection without a handshake.
		s.Bind(d.Conn().Loopback(links.NewControlReceiver(new(frames.Attach), links.ControlReceiverOptions{}), "link", nil))
		return &Connection{ID: id, Driver: d}, s
	}
	a, atA := connect(1)
	b, atB := connect(2)
	_, unseen := connect(3)
	st := New(Options{})
	st.seen.connections = []*Connection{a, b}
	for name, c := range map[string]struct {
		link *links.Sender
		want *Connection
	}{"first": {atA, a}, "last": {atB, b}, "unseen": {unseen, nil}} {
		if got := st.connectionOf(c.link); got != c.want {
			t.Errorf("%s connection: got %+v, want %+v", name, got, c.want)
		}
	}
}
