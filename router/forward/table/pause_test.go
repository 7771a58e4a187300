package table

import (
	"slices"
	"testing"

	"sluice/amqp/transport"
)

// A busyOwner calls meanwhile before it lets Resume at its connection.
type busyOwner struct {
	transport.Owner
	meanwhile func()
}

func (*busyOwner) Kick() {}

func (o *busyOwner) Do(f func(*transport.Conn)) {
	o.meanwhile()
	f(nil)
}

// Messages that come while a pause ends wait behind the postponed ones, and cannot prolong the pause.
func TestResumeKeepsPostponedAhead(t *testing.T) {
	table, _ := filled(0)
	c := table.Changes()
	connect := func(meanwhile func()) *transport.Conn {
		return transport.NewConn(transport.Config{}, nil, &busyOwner{meanwhile: meanwhile})
	}
	var waits []bool
	arrives := func(from *transport.Conn) { waits = append(waits, c.Postpones("q", from, false) != nil) }

	var first, second *transport.Conn
	first = connect(func() { arrives(second) })
	second = connect(func() {
		arrives(second)
		arrives(first)
	})
	c.Pause("q")
	arrives(first)
	c.Resume("q")
	arrives(second)
	if want := []bool{true, true, true, false, false}; !slices.Equal(waits, want) || c.AnyPaused() {
		t.Errorf("messages wait: %v, want %v; still paused: %v", waits, want, c.AnyPaused())
	}
}
