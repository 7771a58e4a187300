package live

import (
	"fmt"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/rs/zerolog"

	"sluice/amqp/driver"
	"sluice/amqp/transport"
	"sluice/links"
	"sluice/router/control/config"
	"sluice/router/peer/admission"
)

// A gonePeer has gone, and has carried something.
type gonePeer struct {
	admission.Peer
	class   links.Class
	carried admission.Carried
}

func (p gonePeer) Class() links.Class         { return p.class }
func (p gonePeer) Carried() admission.Carried { return p.carried }

// gone is a driver whose connection has carried nothing.
var gone = func() *driver.Driver {
	c, _ := net.Pipe()
	return driver.New(c, nil, driver.Options{}, transport.Config{}, nil)
}()

// ended returns a connection that has ended and carried n messages each way.
func ended(container string, class links.Class, n uint64) *Connection {
	v := admission.Volume{Deliveries: n}
	h := admission.NewConnection(nil, gonePeer{class: class, carried: admission.Carried{In: v, Out: v}}, zerolog.Nop(), nil, nil)
	h.Container = container
	return &Connection{Role: config.RoleNormal, Opened: true, Handler: h, Driver: gone}
}

// What has ended counts, also when its peer is not known any more.
func TestPastIsBoundedAndComplete(t *testing.T) {
	var p past
	now := time.Unix(0, 0)
	const n = 3 * pastPeers
	for i := range n {
		now = now.Add(time.Millisecond)
		p.end(ended(fmt.Sprint(strings.Repeat("x", i%2*2*maxName), i), links.Endpoint, 2), now)
		if len(p.peers) > pastPeers {
			t.Fatalf("%d peers are known", len(p.peers))
		}
	}
	if p.all.DeliveriesIn != 2*n || p.classes[0].In.Deliveries != 2*n || p.classes[0].Out.Deliveries != 2*n {
		t.Errorf("%d messages are counted of %d", p.all.DeliveriesIn, 2*n)
	}
	for key := range p.peers {
		if len(key.container) > maxName {
			t.Fatalf("a name has %d bytes", len(key.container))
		}
	}
	p.expire(now.Add(pastTime+time.Second), func(peerKey) bool { return true })
	if n := len(p.peers); n < pastPeers/2-1 {
		t.Errorf("%d peers are known of %d that are there", n, pastPeers)
	}
	p.expire(now.Add(pastTime+time.Second), func(peerKey) bool { return false })
	if len(p.peers) != 0 {
		t.Errorf("%d peers are known for ever", len(p.peers))
	}
}

// So does what connections to a neighbour have carried.
func TestPastNeighbors(t *testing.T) {
	var p past
	for i := range pastNeighbors + 10 {
		for range 2 {
			p.end(ended(fmt.Sprint("R", i), links.RouterData, 3), time.Now())
		}
	}
	if n := p.neighbors["R7"]; n.In.Deliveries != 6 || len(p.neighbors) != pastNeighbors {
		t.Errorf("%+v, %d neighbours", n, len(p.neighbors))
	}
}
