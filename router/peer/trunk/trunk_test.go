package trunk

import (
	"strings"
	"sync/atomic"
	"testing"

	"sluice/amqp"
	"sluice/amqp/frames"
	"sluice/amqp/transport"
	"sluice/links"
	"sluice/router/peer/admission"
	"sluice/router/wire/qd"
)

// A countingNetwork counts how often a trunk comes up and goes down.
type countingNetwork struct {
	Network
	ups, downs int
}

func (n *countingNetwork) Up(*Trunk)   { n.ups++ }
func (n *countingNetwork) Down(*Trunk) { n.downs++ }

func TestTrunk_ComesUpAndGoesDownOnce(t *testing.T) {
	n := new(countingNetwork)
	k := &Trunk{Network: n, closed: true}
	if k.has(&k.haveIn); n.ups != 0 {
		t.Error("up with one control link")
	}
	for range 2 {
		k.has(&k.haveOut)
	}
	for range 2 {
		k.lostControl(transport.CloseCause{})
	}
	if n.ups != 1 || n.downs != 1 {
		t.Errorf("up %d times, down %d times", n.ups, n.downs)
	}
}

func TestTrunk_RefusesSurplusLinks(t *testing.T) {
	k := &Trunk{in: new(links.ControlReceiver), out: new(links.ControlSender), outs: dataLinks}
	for _, c := range []struct {
		role amqp.Role
		kind amqp.Symbol
		want string
	}{
		{amqp.RoleSender, qd.CapControl, "only one control link"},
		{amqp.RoleReceiver, qd.CapControl, "only one control link"},
		{amqp.RoleReceiver, qd.CapData, "at most 10 data links"},
	} {
		l, _, err := k.answer(qd.Attach(c.role, "", "", c.kind))
		if l != nil || err == nil || err.Condition != amqp.CondNotAllowed || !strings.Contains(err.Description, c.want) {
			t.Errorf("%+v: got %v", c, err)
		}
	}
}

func TestTrunk_NeedsElevenSessions(t *testing.T) {
	for _, limits := range [][2]uint16{{9, 100}, {100, 9}} {
		k := &Trunk{Router: new(admission.Router), Connects: true}
		err := k.Opened(transport.NewConn(transport.Config{ChannelMax: limits[0]}, nil, nil), &frames.Open{ChannelMax: limits[1]})
		if err == nil || !strings.Contains(err.Description, "needs 11 sessions, but this one allows only 10") {
			t.Errorf("channel-max %v: got %v", limits, err)
		}
	}
}

func TestTrunk_OnlyForeignRoutersRepeatMessages(t *testing.T) {
	picture := new(atomic.Pointer[Picture])
	picture.Store(&Picture{Before: map[uint32]uint32{0: 1, 1: 1, 2: 2}, Trunks: map[uint64]uint32{20: 2}})
	for _, c := range []struct {
		origin        uint32
		sluice, again bool
	}{{1, false, true}, {1, true, false}, {2, false, false}, {0, false, false}} {
		k := &Trunk{ID: 20, Picture: picture, peer: &links.Peer{Trunk: c.sluice}}
		d := new(links.Delivery)
		d.Origin = c.origin
		if k.again(d) != c.again {
			t.Errorf("%+v: got the opposite", c)
		}
	}
}
