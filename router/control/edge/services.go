package edge

import (
	"context"
	"fmt"
	"net"
	"sync/atomic"
	"time"

	"github.com/rs/zerolog"

	"sluice/amqp"
	"sluice/amqp/encoding"
	"sluice/amqp/messaging"
	"sluice/links"
	"sluice/router/address"
	"sluice/router/broker/routes"
	"sluice/router/control/service"
	"sluice/router/forward/table"
	"sluice/router/wire/qd"
)

const (
	requestCredit = 250
	requestBytes  = 64 << 10 // the largest request
	replyBytes    = 4 << 20  // replies that wait for their askers
	lookupStatus  = "status"

	// dialAgain is when services that have lost their connection to the router
	// make another.
	dialAgain = time.Second
)

// Status of the answer to a lookup, as Qpid Dispatch gives it.
const (
	lookupFound    = 0
	lookupNotFound = 3
)

// Services answer the requests of edge routers: whether an address is a link route.
type Services struct {
	Identity address.Identity
	Table    *table.Table
	Routes   *routes.Table
	// Serve serves one end of a connection within the process.
	Serve func(net.Conn)
	Log   zerolog.Logger

	replies atomic.Pointer[service.Sender] // the link for replies, while there is one
}

// NewServices returns services that do not run yet.
func NewServices(id address.Identity, t *table.Table, r *routes.Table, serve func(net.Conn), log zerolog.Logger) *Services {
	return &Services{Identity: id, Table: t, Routes: r, Serve: serve, Log: log}
}

// Run serves until ctx is done.
func (s *Services) Run(ctx context.Context) {
	for ctx.Err() == nil {
		err := s.run(ctx)
		if ctx.Err() != nil {
			return
		}
		s.Log.Warn().Err(err).Msg("edge: edge routers cannot ask this router which addresses exist; that will be possible again in a second")
		select {
		case <-ctx.Done():
		case <-time.After(dialAgain):
		}
	}
}

func (s *Services) run(ctx context.Context) error {
	c, err := service.Dial(ctx, s.Identity.ID+".edge", s.Serve)
	if err != nil {
		return err
	}
	defer c.Close()
	replies, err := c.Sender(ctx, "", replyBytes)
	if err != nil {
		return err
	}
	s.replies.Store(replies)
	defer s.replies.Store(nil)
	_, err = c.Receive(ctx, qd.Lookup, requestCredit, requestBytes, func(m service.Message) {
		reply, err := s.lookup(m.Bytes)
		if err != nil {
			m.Done(messaging.Rejected(err))
			return
		}
		m.Done(messaging.Accepted)
		// Without the link, or with too much on it, nobody gets a reply: the asker
		// gives up after a while.
		if to := s.replies.Load(); to != nil {
			to.Send(reply, true, nil)
		}
	})
	if err != nil {
		return err
	}
	select {
	case <-ctx.Done():
		return nil
	case <-c.Done():
		return c.Err()
	}
}

// lookup answers whether an address is a link route, and whether it has destinations. A request
// that cannot be read is refused.
func (s *Services) lookup(b []byte) (reply []byte, refusal *amqp.Error) {
	r, err := messaging.DecodeMessage(b)
	if err != nil {
		return nil, amqp.Errorf(amqp.CondDecodeError, "the request cannot be decoded: %s", amqp.Text(err))
	}
	switch {
	case r.Properties == nil || r.Properties.ReplyTo == "":
		return nil, invalid("the request has no reply-to")
	case number(r.ApplicationProperties, "version") != 1:
		return nil, invalid("the application property \"version\" must be 1")
	case number(r.ApplicationProperties, "opcode") != 1:
		return nil, invalid("the application property \"opcode\" must be 1")
	}
	list, _ := r.Body.([]any)
	list = append(list, nil, nil) // for those that are missing
	text, isText := list[0].(string)
	sends, isBool := list[1].(bool)
	if !isText || !isBool {
		return nil, invalid("the body must be a list of two values: the address, a string, and the direction, a boolean")
	}
	status := uint32(lookupFound)
	routed, has := s.Routes.Lookup(text, sends)
	if !routed {
		if a := s.Table.Find(address.Parse(text, s.Identity)); a != nil {
			has = a.Gate() != links.GateClosed
		} else {
			status = lookupNotFound
		}
	}
	return s.encode(&messaging.Message{
		Properties: &messaging.Properties{To: r.Properties.ReplyTo, HasTo: true, CorrelationID: r.Properties.CorrelationID},
		ApplicationProperties: encoding.Map{
			{Key: "version", Value: uint32(1)}, {Key: "opcode", Value: uint32(1)}, {Key: lookupStatus, Value: status},
		},
		Body: []any{routed, has},
	}), nil
}

func invalid(why string) *amqp.Error { return amqp.Errorf(amqp.CondInvalidField, "%s", why) }

func (s *Services) encode(m *messaging.Message) []byte {
	b, err := m.Append(nil)
	if err != nil {
		panic(fmt.Sprintf("BUG: a reply that cannot be encoded: %v", err))
	}
	return b
}

// number returns an unsigned or signed integer of a map; -1 for anything else.
func number(m encoding.Map, key string) int64 {
	for _, e := range m {
		if k, ok := e.Key.(string); !ok || k != key {
			continue
		}
		switch v := e.Value.(type) {
		case uint32:
			return int64(v)
		case int32:
			return int64(v)
		case uint64:
			return int64(min(v, 1<<62))
		case int64:
			return v
		case uint8:
			return int64(v)
		case uint16:
			return int64(v)
		}
	}
	return -1
}
