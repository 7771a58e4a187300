package guarantees

import (
	"bufio"
	"cmp"
	"fmt"
	"io"
	"net"
	"sync"
	"time"

	"sluice/amqp"
	"sluice/amqp/amqptest"
	"sluice/amqp/encoding"
	"sluice/amqp/frames"
	"sluice/router/control/config"
	"sluice/tests/harness/bubble"
)

const (
	maxFrame      = 16 << 10
	sessionWindow = 1 << 30 // frames; by default, link credit is the only limit that the peers set
)

// A conn is the AMQP connection of a client or the broker. Unlike raw.Conn it never blocks
// its caller, and it accepts sessions and links. The run's lock guards it.
type conn struct {
	run      *run
	name     string
	router   *bubble.Router
	socket   net.Conn
	wake     *sync.Cond // wakes the writer and a throttled reader
	out      []byte
	frame    int                 // negotiated max-frame-size
	sessions map[uint16]*session // by channel, which is the same in both directions
	links    []*link
	accept   func(*link) // sets up a link that the router attaches; nil for clients
	closing  bool        // our close is sent

	yieldsCredit  bool // the router may lower its credit
	expectsHangUp bool // the router is told to disconnect it
	awaitsClose   bool // it is Qpid JMS, and the router has sent no close frame yet

	throttled bool // the reader takes only as many frames from the socket as allowance says
	allowance int
}

type session struct {
	conn         *conn
	channel      uint16
	nextIncoming amqp.TransferNumber
	nextOutgoing amqp.TransferNumber
	windowEnd    amqp.TransferNumber
	nextDelivery amqp.DeliveryNumber
	links        map[uint32]*link // by the router's handle, once it has attached
	// settledHere are the outgoing deliveries that this end has settled or aborted. The router's settlement may cross that.
	settledHere map[amqp.DeliveryNumber]bool

	window      uint32              // the incoming-window that is kept open
	incomingEnd amqp.TransferNumber // the first transfer that has not been granted
	throttled   bool                // the window is reopened only by widen
}

// dial opens a connection. It does not wait for the router's answer.
func (r *run) dial(name string, at site, role config.Role, desired ...amqp.Symbol) *conn {
	socket, err := at.router.DialLink(role, &bubble.Link{RTT: at.rtt, Bandwidth: at.bandwidth, SocketBytes: at.socketBytes, Coalesces: r.path.coalesces})
	if err != nil {
		r.Fatalf("%s cannot connect: %v", name, err)
	}
	c := &conn{run: r, name: name, router: at.router, socket: socket, wake: sync.NewCond(&r.mu), sessions: map[uint16]*session{}}
	c.out = amqptest.Header(frames.ProtoAMQP)
	open := &frames.Open{ContainerID: name, Hostname: at.hostname, MaxFrameSize: maxFrame, ChannelMax: frames.DefaultChannelMax, DesiredCapabilities: desired}
	if at.jms {
		open.DesiredCapabilities = []amqp.Symbol{"sole-connection-for-container"}
	}
	if at.qpidJMS {
		c.awaitsClose = true
		open.Properties, _ = encoding.AppendAny(nil, encoding.Map{{Key: amqp.Symbol("product"), Value: "QpidJMS"}})
	}
	if at.quarkus {
		open.Properties, _ = encoding.AppendAny(nil, encoding.Map{{Key: amqp.Symbol("product"), Value: "vertx-amqp-client"}})
	}
	if at.artemis {
		open.Properties, _ = encoding.AppendAny(nil, encoding.Map{{Key: amqp.Symbol("product"), Value: "apache-activemq-artemis"}})
	}
	c.send(0, open)
	r.conns = append(r.conns, c)
	go c.read()
	go c.write()
	if r.sendsHeartbeats {
		c.heartbeat()
	}
	return c
}

// heartbeat sends empty frames until the connection closes.
func (c *conn) heartbeat() {
	if !c.closing {
		c.out = append(c.out, 0, 0, 0, frames.HeaderSize, 2, 0, 0, 0)
		c.wake.Broadcast()
		c.run.after(5*time.Second, c.heartbeat)
	}
}

// attach opens a client connection with a single link.
func (r *run) attach(at site, a *frames.Attach) *link {
	return r.dial(a.Name, at, config.RoleNormal).begin(0, false, cmp.Or(at.window, sessionWindow)).attach(a)
}

func (c *conn) begin(channel uint16, answer bool, window uint32) *session {
	s := &session{conn: c, channel: channel, links: map[uint32]*link{}, window: window}
	first := amqp.TransferNumber(amqp.FirstSerial) // the clients are as old as the routers
	s.nextIncoming, s.incomingEnd = first, first+amqp.TransferNumber(window)
	s.nextOutgoing, s.windowEnd, s.nextDelivery = first, first, amqp.DeliveryNumber(first)
	s.settledHere = map[amqp.DeliveryNumber]bool{}
	c.sessions[channel] = s
	c.send(channel, &frames.Begin{
		RemoteChannel: channel, HasRemoteChannel: answer, NextOutgoingID: first,
		IncomingWindow: window, OutgoingWindow: sessionWindow, HandleMax: frames.DefaultHandleMax,
	})
	return s
}

func (c *conn) send(channel uint16, f interface{ Append([]byte) []byte }) {
	if !c.closing {
		c.out = frames.AppendFrame(c.out, frames.TypeAMQP, channel, f)
		c.wake.Broadcast()
	}
}

// close sends a close frame. The socket stays open until the router closes it.
func (c *conn) close() {
	c.send(0, &frames.Close{})
	c.closing = true
}

// abort closes the socket.
func (c *conn) abort() {
	c.closing = true
	c.wake.Broadcast()
	_ = c.socket.Close()
	for _, l := range c.links {
		l.end(nil)
	}
}

func (c *conn) write() {
	c.run.mu.Lock()
	defer c.run.mu.Unlock()
	var batch []byte
	for {
		for _, l := range c.links {
			l.transmit()
		}
		if len(c.out) == 0 {
			if c.closing {
				return
			}
			c.wake.Wait()
			continue
		}
		batch, c.out = c.out, batch[:0]
		c.run.unlocked(func() { _, _ = c.socket.Write(batch) }) // the reader notices a closed socket
	}
}

func (c *conn) read() {
	defer c.run.locked(c.abort)
	in := bufio.NewReaderSize(c.socket, 2*maxFrame)
	for size := frames.HeaderSize; ; { // the protocol header comes first
		if _, err := in.Discard(size); err != nil {
			return
		}
		b, err := in.Peek(frames.HeaderSize)
		if err != nil {
			return
		}
		h, err := frames.ParseHeader(b)
		if err != nil || h.Size > maxFrame {
			c.run.Errorf("%s: bad frame header %x: %v", c.name, b, err)
			return
		}
		size = int(h.Size)
		if b, err = in.Peek(size); err != nil {
			return
		}
		if body := b[h.BodyOffset():]; len(body) > 0 {
			c.run.locked(func() {
				c.awaitAllowance()
				err = c.handle(h.Channel, body)
			})
		}
		if err != nil {
			if err != io.EOF {
				c.run.Errorf("%s: %v", c.name, err)
			}
			return
		}
	}
}

func (c *conn) awaitAllowance() {
	for c.throttled && c.allowance == 0 && !c.closing {
		c.wake.Wait()
	}
	c.allowance = max(c.allowance-1, 0)
}

// decoded decodes a performative and passes it on with its payload.
func decoded[F any, P interface {
	*F
	Decode([]byte) ([]byte, error)
}](body []byte, handle func(P, []byte)) error {
	f := P(new(F))
	payload, err := f.Decode(body)
	if err == nil {
		handle(f, payload)
	}
	return err
}

// handle processes one frame. It returns io.EOF after a close.
func (c *conn) handle(channel uint16, body []byte) error {
	code, _, err := frames.PeekPerformative(body)
	if err != nil {
		return err
	}
	s := c.sessions[channel]
	switch code {
	case frames.PerformativeOpen:
		return decoded(body, func(f *frames.Open, _ []byte) { c.frame = int(min(f.MaxFrameSize, maxFrame)) })
	case frames.PerformativeBegin:
		return decoded(body, func(f *frames.Begin, _ []byte) {
			if !f.HasRemoteChannel {
				s = c.begin(channel, true, sessionWindow)
			}
			s.nextIncoming, s.windowEnd = f.NextOutgoingID, s.nextOutgoing+amqp.TransferNumber(f.IncomingWindow)
		})
	case frames.PerformativeClose:
		answered := c.closing
		c.awaitsClose = false
		err := decoded(body, func(f *frames.Close, _ []byte) {
			for _, l := range c.links {
				l.end(f.Error)
			}
			c.close()
		})
		if err == nil && answered {
			return io.EOF
		}
		return err
	}
	if s == nil {
		return fmt.Errorf("%v on channel %d, which has no session", code, channel)
	}
	return s.handle(code, body)
}

func (s *session) handle(code frames.Performative, body []byte) error {
	switch code {
	case frames.PerformativeAttach:
		return decoded(body, s.attached)
	case frames.PerformativeFlow:
		return decoded(body, func(f *frames.Flow, _ []byte) {
			s.windowEnd = f.NextIncomingID + amqp.TransferNumber(f.IncomingWindow)
			if l := s.links[f.Handle]; f.HasHandle && l != nil {
				l.handleFlow(f)
			}
			s.conn.wake.Broadcast()
		})
	case frames.PerformativeTransfer:
		return decoded(body, func(f *frames.Transfer, payload []byte) {
			if s.nextIncoming++; s.incomingEnd.Sub(s.nextIncoming) < 0 {
				s.conn.run.violation("transfer beyond the session window", "to %s", s.conn.name)
			}
			if l := s.links[f.Handle]; l != nil {
				l.handleTransfer(f, payload)
			}
			s.reopen()
		})
	case frames.PerformativeDisposition:
		return decoded(body, s.disposed)
	case frames.PerformativeDetach:
		return decoded(body, func(f *frames.Detach, _ []byte) {
			if l := s.links[f.Handle]; l != nil {
				s.conn.send(s.channel, &frames.Detach{Handle: l.handle, Closed: f.Closed})
				delete(s.links, f.Handle)
				l.end(f.Error)
			}
		})
	case frames.PerformativeEnd:
		return decoded(body, func(f *frames.End, _ []byte) {
			s.conn.send(s.channel, &frames.End{})
			for _, l := range s.links {
				l.end(f.Error)
			}
		})
	}
	return fmt.Errorf("unexpected %v", code)
}

func (s *session) attach(a *frames.Attach) *link {
	l := &link{
		run: s.conn.run, conn: s.conn, session: s, name: a.Name, handle: a.Handle, presettled: s.conn.run.presettled,
		sending: a.Role == amqp.RoleSender, unsettled: map[amqp.DeliveryNumber]*message{},
	}
	if !l.sending && a.ReceiverSettleMode == amqp.ReceiverSettleSecond {
		l.awaitsRouter = map[amqp.DeliveryNumber]bool{}
	}
	if a.InitialDeliveryCount != offByOne {
		a.InitialDeliveryCount, l.count, l.limit = amqp.FirstSerial, amqp.FirstSerial, amqp.FirstSerial
	}
	s.conn.links = append(s.conn.links, l)
	s.conn.send(s.channel, a)
	return l
}

func (s *session) attached(f *frames.Attach, _ []byte) {
	var l *link
	for _, own := range s.conn.links {
		if own.name == f.Name && own.session == s && !own.attached {
			l = own
		}
	}
	if l == nil {
		answer := amqptest.Sending(f.Name, f.Handle, "")
		if f.Role == amqp.RoleSender {
			answer = amqptest.Receiving(f.Name, f.Handle, "")
		}
		answer.Source, answer.Target = f.Source, f.Target
		l = s.attach(answer)
		s.conn.accept(l)
	}
	s.links[f.Handle], l.attached, l.source, l.target = l, true, f.Source, f.Target.Target
	if !l.sending {
		l.count, l.limit = f.InitialDeliveryCount, f.InitialDeliveryCount
	}
	l.changed()
}

func (s *session) disposed(f *frames.Disposition, _ []byte) {
	if f.Role == amqp.RoleSender {
		for _, l := range s.links {
			l.settledByRouter(f)
		}
		return
	}
	if !f.Settled {
		if !f.State.IsTerminal() {
			return
		}
		s.conn.send(s.channel, &frames.Disposition{Role: amqp.RoleSender, First: f.First, Last: f.Last, HasLast: true, Settled: true})
	}
	for id := f.First; !f.Last.Less(id) && id.Less(s.nextDelivery); id++ {
		known := s.settledHere[id]
		s.settledHere[id] = !f.Settled
		for _, l := range s.conn.links {
			if m := l.unsettled[id]; m != nil && l.session == s {
				delete(l.unsettled, id)
				l.onOutcome(m, f.State)
				known = true
			}
			known = known || l.presettled
		}
		if !known && s.conn.accept == nil {
			s.conn.run.violation("settled twice", "delivery %d of %s", id, s.conn.name)
		}
	}
}

// sendFlow adds the session's fields to a flow and sends it.
func (s *session) sendFlow(f *frames.Flow) {
	f.NextIncomingID, f.HasNextIncomingID, f.IncomingWindow = s.nextIncoming, true, uint32(s.incomingEnd.Sub(s.nextIncoming))
	f.NextOutgoingID, f.OutgoingWindow = s.nextOutgoing, sessionWindow
	s.conn.send(s.channel, f)
}

// reopen renews the incoming-window when half of it is used.
func (s *session) reopen() {
	if left := uint32(s.incomingEnd.Sub(s.nextIncoming)); !s.throttled && left <= s.window/2 {
		s.widen(s.window - left)
	}
}

func (s *session) widen(n uint32) {
	s.incomingEnd += amqp.TransferNumber(n)
	s.sendFlow(&frames.Flow{})
}
