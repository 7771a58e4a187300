package compat

import (
	"bytes"
	"errors"
	"fmt"
	"runtime"
	"slices"
	"strings"
	"time"

	"sluice/amqp"
	"sluice/amqp/encoding"
	"sluice/amqp/frames"
	"sluice/amqp/messaging"
	"sluice/tests/harness"
	"sluice/tests/raw"
)

// A cell is one attempt of the access matrix. The client makes it, and an operator is the witness of its effect.
type cell struct {
	*accessMesh
	who    *person
	entry  entry
	way    way
	object object
	id     string

	text    string // the object, as the client writes it
	reason  string // of the refusal
	lenient bool   // any error counts as a refusal

	client   *raw.Conn
	others   []*raw.Conn
	arrivals chan arrival
}

// An arrival is a message that the client or a witness has received.
type arrival struct {
	at      string
	payload []byte
}

func (c *cell) String() string {
	return fmt.Sprintf("%s at %s/%s, %s, %s", c.who.name, c.entry.site, c.entry.name, c.way.name, c.object.name)
}

// check ends the cell's row on an error.
func (c *cell) check(err error) {
	if c.t.Helper(); err != nil {
		c.t.Errorf("%v: %v", c, err)
		runtime.Goexit()
	}
}

func (c *cell) await(what string, done func() bool) {
	c.t.Helper()
	deadline := time.Now().Add(harness.Patience)
	for pause := 2 * time.Millisecond; !done(); pause = min(2*pause, 100*time.Millisecond) {
		if time.Now().After(deadline) {
			c.check(fmt.Errorf("timed out waiting for %s", what))
		}
		time.Sleep(pause)
	}
}

func (c *cell) close() {
	if _, held := c.held.Load(c); !held && c.client != nil {
		c.client.Abort()
	}
	for _, conn := range c.others {
		conn.Abort()
	}
	c.others = nil
}

func (c *cell) chooseText() {
	c.arrivals = make(chan arrival, 100)
	c.text = strings.Replace(c.object.text, "%s", c.way.kind+"/"+c.id, 1)
	if c.object == replyAddress {
		in, err := c.listen(c.witness(), "", nil)
		c.check(err)
		c.text = in.Address()
	}
}

// refusal is the result of a cell in which the client has got err. Only an error about access counts.
func (c *cell) refusal(err error) string {
	c.t.Helper()
	c.reason = err.Error()
	marks := []string{"amqp:unauthorized-access", "amqp:not-allowed", "no right to", "amqp:transaction:rollback", "belongs to another router", "status 403"}
	if !c.lenient && !slices.ContainsFunc(marks, func(mark string) bool { return strings.Contains(c.reason, mark) }) {
		c.check(err)
	}
	return refused
}

// result is the object's full name, unless there is an error.
func (c *cell) result(err error) string {
	if c.t.Helper(); err != nil {
		return c.refusal(err)
	}
	return c.fullName()
}

func (c *cell) open(p *person, e entry, container string) (*raw.Conn, error) {
	socket, err := c.logIn(p, e)
	if err != nil {
		return nil, err
	}
	return raw.Client(socket, raw.Options{Container: container, Hostname: p.vhost, MaxFrame: 1 << 16, Window: 100})
}

// session connects the client.
func (c *cell) session() (s *raw.Session, err error) {
	if c.client, err = c.open(c.who, c.entry, c.id); err != nil {
		return nil, err
	}
	return c.client.Session()
}

func (c *cell) other(conn *raw.Conn, err error) *raw.Session {
	c.check(err)
	c.others = append(c.others, conn)
	s, err := conn.Session()
	c.check(err)
	return s
}

// operatorAt connects an operator.
func (c *cell) operatorAt(e entry) *raw.Session { return c.other(c.open(operator, e, "witness")) }

// witness connects to where the cell's messages belong: the broker, or paris.
func (c *cell) witness() *raw.Session {
	if c.way.kind == "routed" {
		return c.other(raw.DialContext(c.ctx, c.broker, raw.Options{}))
	}
	return c.operatorAt(passwordEntry)
}

// candidates are the addresses that the client's text could mean.
func (c *cell) candidates() []string {
	if c.object == replyAddress || c.isManagement() {
		return nil
	}
	return []string{c.text, c.who.vhost + "/" + c.text}
}

// listen attaches a receiver, with a dynamic source if the address is empty.
func (c *cell) listen(s *raw.Session, address string, edit func(*frames.Attach)) (*raw.Receiver, error) {
	return s.Receiver(address, raw.ReceiverOptions{Name: c.id + address, Dynamic: address == "", Credit: 100, Attach: edit, Frame: func(f *raw.Frame) {
		select {
		case c.arrivals <- arrival{address, bytes.Clone(f.Payload)}:
		default: // a repetition
		}
	}})
}

func (c *cell) next() arrival {
	c.t.Helper()
	c.await("a message", func() bool { return len(c.arrivals) > 0 })
	return <-c.arrivals
}

func (c *cell) encode(m *messaging.Message) []byte {
	b, err := m.Append(nil)
	c.check(err)
	return b
}

// transfer sends a message, and returns its outcome. A rejection is an error.
func transfer(out *raw.Sender, message []byte) (state messaging.DeliveryState, err error) {
	if err := out.WaitCredit(1); err != nil {
		return state, err
	}
	n := out.Result().Sent + 1
	if err := out.Send(message, false); err != nil {
		return state, err
	}
	if err := out.WaitSettled(n); err != nil {
		return state, err
	}
	if d := out.Detached(); d != nil {
		return state, &raw.DetachError{Err: d.Error}
	}
	if states := out.Result().States; len(states) == n { // it keeps no transactional states, for which the commit answers
		state = states[n-1]
	}
	if state.Kind == messaging.StateRejected {
		cause, err := messaging.ParseRejected(state)
		return state, errors.Join(err, cause)
	}
	return state, nil
}

// send sends a message again while it is released, as it is until the router knows of a receiver.
func (c *cell) send(s *raw.Session, target string, m *messaging.Message) error {
	out, err := s.Sender(target, raw.SenderOptions{KeepStates: true})
	if err != nil {
		return err
	}
	c.await("an outcome", func() bool {
		var state messaging.DeliveryState
		state, err = transfer(out, c.encode(m))
		return err != nil || state.Kind == messaging.StateAccepted
	})
	return err
}

// commit sends a message in a transaction, again while that fails for lack of a receiver. A copy without a user-id goes
// first, and must not arrive either if the message is refused.
func (c *cell) commit(s *raw.Session, target string, m *messaging.Message) error {
	coordinator, err := s.Sender("", raw.SenderOptions{Coordinator: true, KeepStates: true})
	if err != nil {
		return err
	}
	first := *m
	first.Properties = &messaging.Properties{To: m.Properties.To, ReplyTo: m.Properties.ReplyTo}
	c.await("a commit", func() bool {
		err = commitOnce(s, coordinator, target, c.encode(&first), c.encode(m))
		return err == nil || !strings.Contains(err.Error(), "no receiver")
	})
	return err
}

func commitOnce(s *raw.Session, coordinator *raw.Sender, target string, messages ...[]byte) error {
	const amqpValue, declare = "\x00\x53\x77", "\x00\x53\x31\x45"
	declared, err := transfer(coordinator, []byte(amqpValue+declare))
	if err != nil {
		return err
	}
	withID := func(descriptor string) []byte { return append([]byte(descriptor), declared.Raw[3:]...) } // each list begins with the txn-id
	state := messaging.DeliveryState{Kind: messaging.StateTransactional, Raw: withID("\x00\x53\x34")}
	out, err := s.Sender(target, raw.SenderOptions{KeepStates: true, State: state})
	if err != nil {
		return err
	}
	var posted error
	for _, message := range messages {
		_, err := transfer(out, message)
		posted = errors.Join(posted, err)
	}
	_, err = transfer(coordinator, withID(amqpValue+"\x00\x53\x32"))
	return errors.Join(posted, err)
}

// publish sends each address its own name, until done reports true.
func (c *cell) publish(s *raw.Session, addresses []string, done func() bool) {
	out, err := s.Sender("", raw.SenderOptions{})
	c.check(err)
	c.await("a published message", func() bool {
		if done() {
			return true
		}
		for _, to := range addresses {
			c.check(out.Send(c.encode(&messaging.Message{Properties: &messaging.Properties{To: to}, Body: to}), true))
		}
		return false
	})
}

func pairs(list ...any) encoding.Map {
	m := encoding.Map{}
	for pair := range slices.Chunk(list, 2) {
		m = append(m, encoding.MapEntry{Key: pair[0], Value: pair[1]})
	}
	return m
}

func (c *cell) encodeProperty(key amqp.Symbol, value string) []byte {
	b, err := encoding.AppendAny(nil, pairs(key, value))
	c.check(err)
	return b
}

// manage makes a management request, and returns the body of a successful reply.
func (c *cell) manage(s *raw.Session, to string, properties, body encoding.Map) (encoding.Map, error) {
	replies, err := c.listen(s, "", nil)
	if err != nil {
		return nil, err
	}
	request := &messaging.Message{Properties: &messaging.Properties{ReplyTo: replies.Address()}, ApplicationProperties: properties, Body: body}
	if err := c.send(s, to, request); err != nil {
		return nil, err
	}
	reply, err := messaging.DecodeMessage(c.next().payload)
	c.check(errors.Join(err, replies.Detach()))
	if status, _ := reply.ApplicationProperties.Get("statusCode"); fmt.Sprint(status)[0] != '2' {
		return nil, fmt.Errorf("status %v: %v", status, reply.ApplicationProperties)
	}
	result, _ := reply.Body.(encoding.Map)
	return result, nil
}
