package messagecmd

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os/signal"
	"slices"
	"strings"
	"syscall"
	"time"

	goamqp "github.com/Azure/go-amqp"
	"github.com/urfave/cli/v2"

	"sluice/amqp"
	"sluice/cmd/internal/client"
	"sluice/cmd/internal/command"
	"sluice/router/address"
)

// Package router/peer/tap defines the protocol of taps.
const (
	tapSource     = "_local/" + address.Protocol + "/tap"
	tapCapability = "sluice.tap"
	tapCredit     = 256
	maxTapRecord  = 64 << 10
	maxTapRate    = 1000
)

// Tap returns the command "sluice tap".
func Tap() *cli.Command {
	return &cli.Command{
		Name:      "tap",
		Usage:     "watch the messages of an address without taking them",
		ArgsUsage: "ADDRESS",
		Description: "Shows the messages that are sent to an address or pattern anywhere in the mesh: headers, the first\n" +
			"KiB of the body, sender, receivers, outcome and latency. It never slows a sender, but skips and\n" +
			"counts what exceeds --rate. With a policy, the user's group needs allowTap: yes.\n" +
			"Exit status 4 if the tap is refused, or fewer than --count messages came.\n\n" +
			"Examples:\n" +
			"   sluice tap orders\n" +
			"   sluice tap 'sensors/#' --rate 10 --no-body\n" +
			"   sluice tap orders --count 1 --timeout 30s\n" +
			"   sluice tap orders --json | jq 'select(.outcome == \"rejected\")'",
		Flags: slices.Concat([]cli.Flag{
			command.CountFlag(0, "exit after `N` messages"),
			command.TimeoutFlag(0, "exit when no message has been shown for `TIME`"),
			&cli.IntFlag{Name: "rate", Value: 100, Usage: "show about `N` messages a second at most, up to 1000"},
			&cli.DurationFlag{Name: "wait", Value: 5 * time.Second, Usage: "show a message without its outcome after `TIME`, up to 1m"},
			noBodyFlag(), reconnectFlag(),
		}, reportFlags(), command.ConnectFlags()),
		Action: tap,
	}
}

func tap(c *cli.Context) error {
	if c.NArg() != 1 {
		return command.Usagef("tap needs one ADDRESS, but got %d arguments", c.NArg())
	}
	opts, source, err := withAddress(c, c.Args().First())
	count := c.Int("count")
	rate := c.Int("rate")
	wait := c.Duration("wait")
	timeout := c.Duration("timeout")
	switch {
	case err != nil:
		return err
	case rate < 1 || rate > maxTapRate:
		return command.Usagef("--rate must be from 1 to %d, but is %d", maxTapRate, rate)
	case wait < time.Millisecond || wait > time.Minute:
		return command.Usagef("--wait must be from 1ms to 1m, but is %v", wait)
	}
	if rest, named := strings.CutPrefix(source, "$share/"); named { // it may still be an ordinary address
		_, topic, _ := strings.Cut(rest, "/")
		_, _ = fmt.Fprintf(c.App.ErrWriter, "sluice: a tap sees a subscription's messages under their topics; to see them, tap %q\n", topic)
	}
	signals, stop := signal.NotifyContext(c.Context, syscall.SIGINT, syscall.SIGTERM)
	defer stop()
	opts.Inbox = &client.Inbox{MaxMessageSize: maxTapRecord}
	var receiver *goamqp.Receiver
	k, err := newConnector(c, opts, func(ctx context.Context, conn *goamqp.Conn) (err error) {
		receiver, err = attachTap(ctx, conn, opts.Inbox, tapFeature, map[string]any{"address": source, "rate": rate, "wait_ms": wait.Milliseconds()})
		return err
	})
	if err != nil {
		return err
	}
	defer k.close() // closing the connection also ends the tap
	if err := k.connect(signals); err != nil {
		return err
	}
	p := &tapPrinter{reporter: newReporter(c, "shown"), source: source, bodies: !c.Bool("no-body"), missing: map[string]bool{}}
	ctx, cancel := context.WithCancelCause(signals)
	defer cancel(nil)
	if timeout > 0 {
		go watch(ctx, timeout, p.messages.Load, func() { cancel(errTimeout) })
	}
	_ = k.serve(signals, source, func() error {
		if err = p.printAll(ctx, opts.Inbox, receiver, count); tapRefusal(err) != nil {
			return nil // another connection would be refused too
		}
		return err
	})
	if refusal := tapRefusal(err); refusal != nil && !p.started {
		return command.Messagesf("the router refuses the tap: %s", refusal.Description)
	}
	p.finish()
	switch shown := int(p.messages.Load()); {
	case k.failure != nil:
		return k.failure
	case err == nil || errors.Is(err, errOutput):
		return err
	case ctx.Err() != nil && shown < count:
		return command.Messagesf("saw only %d of %s", shown, command.Plural(count, "message"))
	case ctx.Err() != nil:
		return nil
	case tapRefusal(err) != nil:
		return command.Messagesf("the router has ended the tap: %s", tapRefusal(err).Description)
	}
	return command.Failed(client.Explain(err, source))
}

// printAll prints the records that arrive on one connection, until count messages have been shown over all connections. A
// count of 0 means no limit.
func (p *tapPrinter) printAll(ctx context.Context, inbox *client.Inbox, receiver *goamqp.Receiver, count int) (err error) {
	for err == nil && (count == 0 || p.messages.Load() < uint64(count)) {
		var m *goamqp.Message
		if m, err = inbox.Receive(ctx, receiver); err == nil {
			err = p.print(m)
		}
	}
	return err
}

// A feature is what a router can be asked for on the link of a tap.
type feature struct {
	capability amqp.Symbol
	missing    string // the error if the server lacks it
}

var tapFeature = feature{tapCapability, "the server does not support taps; connect to a sluice router"}

// attachTap attaches the link that requests a tap or a search. A router that supports the feature offers its capability in its
// attach even if it then refuses the request, so a missing capability means another server, such as Qpid Dispatch.
func attachTap(ctx context.Context, conn *goamqp.Conn, inbox *client.Inbox, f feature, request map[string]any) (*goamqp.Receiver, error) {
	unsupported := command.Messagesf("%s", f.missing)
	if command.BrokerOf(conn) != "" { // a broker would create a queue named after the source
		return nil, unsupported
	}
	text, _ := json.Marshal(request) // cannot fail for strings and numbers
	session, err := conn.NewSession(ctx, nil)
	if err != nil {
		return nil, notAttached(ctx, err, tapSource)
	}
	receiver, err := session.NewReceiver(ctx, tapSource, &goamqp.ReceiverOptions{
		Credit: tapCredit, Properties: map[string]any{tapCapability: string(text)}, RequestedSenderSettleMode: goamqp.SenderSettleModeSettled.Ptr(),
	})
	if a := inbox.Attach(); a != nil && !slices.Contains(a.OfferedCapabilities, f.capability) {
		return nil, unsupported
	}
	if err != nil {
		return nil, notAttached(ctx, err, tapSource)
	}
	return receiver, nil
}

// tapRefusal returns the error with which the router has detached the link; nil for other errors.
func tapRefusal(err error) *goamqp.Error {
	if link, ok := errors.AsType[*goamqp.LinkError](err); ok {
		return link.RemoteErr
	}
	return nil
}
