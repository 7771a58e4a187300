package main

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

// routerFlags are the flags of the commands that ask routers.
func routerFlags() []cli.Flag {
	return []cli.Flag{
		repeatedFlag("router", "target the router `ID`, anywhere in the mesh", "r"),
		repeatedFlag("edge", "target the edge router `ID`", "d"),
		&cli.DurationFlag{Name: "timeout", Aliases: []string{"t"}, Value: management.DefaultTimeout, Usage: "wait at most `TIME` for each response"},
	}
}

// agents are the management agents that a command asks, over one connection. It
// is made when it is needed first, and again after it was lost.
type agents struct {
	options client.Options
	timeout time.Duration
	address string // of the agent at the other end; empty: the usual one

	conn      *goamqp.Conn
	client    *management.Client
	directory *management.Directory
	local     string // id of the router at the other end, once known
}

// newAgents returns what the flags say. The path of the URL, if it has one, is
// the address of the agent.
func newAgents(c *cli.Context) (*agents, error) {
	options, err := connection(c)
	if err != nil {
		return nil, err
	}
	return agentsAt(c, options)
}

// agentsAt is newAgents for a command that has its connection options already.
func agentsAt(c *cli.Context, options client.Options) (*agents, error) {
	a := &agents{options: options, timeout: c.Duration("timeout")}
	if strings.HasPrefix(options.URL, "amqp") { // the path of others is that of a WebSocket
		a.options.URL, a.address = client.SplitURL(options.URL)
	}
	if a.timeout <= 0 {
		return nil, usagef("--timeout must be positive, but is %v", a.timeout)
	}
	return a, nil
}

// connect returns the client, which may have to be made.
func (a *agents) connect(ctx context.Context) (*management.Client, error) {
	if a.client != nil {
		return a.client, nil
	}
	options := a.options
	options.Inbox = management.NewInbox()
	conn, err := client.Dial(ctx, options)
	if err != nil {
		return nil, err
	}
	if broker := brokerOf(conn); broker != "" {
		conn.Close()
		return nil, messagesf("the server at %s is %s, but this command works only with sluice and Qpid Dispatch", a.options.URL, broker)
	}
	c, err := management.New(ctx, conn, options.Inbox, a.timeout)
	if err != nil {
		conn.Close()
		return nil, err
	}
	a.conn, a.client, a.directory, a.local = conn, c, c.Directory(a.here(c)), ""
	return c, nil
}

// brokerOf returns the product of a peer that is a broker, as far as they are known. Some would take
// a request for management as a message to a queue.
func brokerOf(conn *goamqp.Conn) string {
	product, _ := conn.Properties()["product"].(string)
	for _, name := range []string{"rabbitmq", "activemq"} {
		if strings.Contains(strings.ToLower(product), name) {
			return product
		}
	}
	return ""
}

// close ends the connection. The next connect makes another.
func (a *agents) close() {
	if a.client != nil {
		a.client.Close()
		a.conn.Close()
		a.client, a.conn = nil, nil
	}
}

// here returns the agent at the other end.
func (a *agents) here(c *management.Client) *management.Node {
	if a.address != "" {
		return c.Node(fmt.Sprintf("%q", a.address), a.address)
	}
	return c.Node("the router", management.Local)
}

// id returns the id of the router at the other end.
func (a *agents) id(ctx context.Context, c *management.Client) (string, error) {
	if a.local != "" {
		return a.local, nil
	}
	q := management.Query{Type: schema.Prefix + "router", Attributes: []string{"id"}, Limit: 1}
	for page, err := range q.Run(ctx, a.here(c)) {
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

// notAnswered gives an error of the management client its exit status.
func notAnswered(ctx context.Context, err error) error {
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
		return messagesf("interrupted")
	case errors.As(err, &refused):
		return &statusError{exitFailed, err}
	case errors.As(err, &none), errors.As(err, &unknown), errors.As(err, &unsupported):
		return &statusError{exitMessages, err}
	case errors.As(err, &failure):
		return failed(failure)
	}
	return err
}
