package command

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	goamqp "github.com/Azure/go-amqp"
	"github.com/urfave/cli/v2"

	"sluice/cmd/internal/client"
	"sluice/cmd/internal/management"
	"sluice/cmd/internal/stat"
	"sluice/router/control/schema"
)

// RouterFlags are the flags of the commands that ask routers.
func RouterFlags() []cli.Flag {
	return []cli.Flag{
		RepeatedFlag("router", "target the router `ID`, anywhere in the mesh", "r"),
		RepeatedFlag("edge", "target the edge router `ID`", "d"),
		TimeoutFlag(management.DefaultTimeout, "wait at most `TIME` for each response"),
	}
}

// Agents are the management agents that a command asks, over one connection. It
// is made when it is needed first, and again after it was lost.
type Agents struct {
	Options client.Options
	Timeout time.Duration
	address string // of the agent at the other end; empty: the usual one

	conn      *goamqp.Conn
	client    *management.Client
	Directory *management.Directory
	local     string // id of the router at the other end, once known
}

// NewAgents returns what the flags say. The path of the URL, if it has one, is
// the address of the agent.
func NewAgents(c *cli.Context) (*Agents, error) {
	options, err := Connection(c)
	if err != nil {
		return nil, err
	}
	return AgentsAt(c, options)
}

// AgentsAt is NewAgents for a command that has its connection options already.
func AgentsAt(c *cli.Context, options client.Options) (*Agents, error) {
	a := &Agents{Options: options, Timeout: c.Duration("timeout")}
	if strings.HasPrefix(options.URL, "amqp") { // the path of others is that of a WebSocket
		a.Options.URL, a.address = client.SplitURL(options.URL)
	}
	return a, nil
}

// Connect returns the client, which may have to be made.
func (a *Agents) Connect(ctx context.Context) (*management.Client, error) {
	if a.client != nil {
		return a.client, nil
	}
	options := a.Options
	options.Inbox = management.NewInbox()
	conn, err := client.Dial(ctx, options)
	if err != nil {
		return nil, err
	}
	if broker := BrokerOf(conn); broker != "" {
		conn.Close()
		return nil, Messagesf("the server at %s is %s, but this command works only with sluice and Qpid Dispatch", a.Options.URL, broker)
	}
	c, err := management.New(ctx, conn, options.Inbox, a.Timeout)
	if err != nil {
		conn.Close()
		return nil, err
	}
	a.conn, a.client, a.Directory, a.local = conn, c, c.Directory(a.Here(c)), ""
	return c, nil
}

// BrokerOf returns the product of a peer that is a broker, as far as they are known. Some would take
// a request for management as a message to a queue.
func BrokerOf(conn *goamqp.Conn) string {
	product, _ := conn.Properties()["product"].(string)
	for _, name := range []string{"rabbitmq", "activemq"} {
		if strings.Contains(strings.ToLower(product), name) {
			return product
		}
	}
	return ""
}

// Close ends the connection. The next connect makes another.
func (a *Agents) Close() {
	if a.client != nil {
		a.client.Close()
		a.conn.Close()
		a.client = nil
		a.conn = nil
	}
}

// Here returns the agent at the other end.
func (a *Agents) Here(c *management.Client) *management.Node {
	if a.address != "" {
		return c.Node(fmt.Sprintf("%q", a.address), a.address)
	}
	return c.Node("the router", management.Local)
}

// ID returns the id of the router at the other end.
func (a *Agents) ID(ctx context.Context, c *management.Client) (string, error) {
	if a.local != "" {
		return a.local, nil
	}
	q := management.Query{Type: schema.Prefix + "router", Attributes: []string{"id"}, Limit: 1}
	for page, err := range q.Run(ctx, a.Here(c)) {
		if err != nil {
			return "", err
		}
		for _, row := range page.Rows {
			a.local, _ = row[0].(string)
		}
	}
	if a.local == "" {
		a.local = "?" // it is a router that does not say
	}
	return a.local, nil
}

// NotAnswered gives an error of the management client its exit status.
func NotAnswered(ctx context.Context, err error) error {
	var own *statusError
	var failure *client.Failure
	var none *management.NoAnswer
	var unknown *management.Unknown
	var refused *management.StatusError
	var unsupported *stat.Unsupported
	switch {
	case err == nil, errors.As(err, &own):
		return err
	case ctx.Err() != nil:
		return Messagesf("interrupted")
	case errors.As(err, &refused):
		return &statusError{ExitFailed, err}
	case errors.As(err, &none), errors.As(err, &unknown), errors.As(err, &unsupported):
		return &statusError{ExitMessages, err}
	case errors.As(err, &failure):
		return Failed(failure)
	}
	return err
}
