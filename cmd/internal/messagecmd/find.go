package messagecmd

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os/signal"
	"slices"
	"syscall"
	"time"

	goamqp "github.com/Azure/go-amqp"
	"github.com/urfave/cli/v2"

	"sluice/cmd/internal/client"
	"sluice/cmd/internal/command"
	"sluice/router/wire"
)

const (
	// A router sends a record twice a second while it searches.
	findSilence = 10 * time.Second
	// findNoteAfter is the time after which a person is told which routers are still searching.
	findNoteAfter = 3 * time.Second
	maxFindings   = 10_000
)

var findFeature = feature{wire.CapFind, "the server cannot search for messages; connect to a router of sluice 0.10 or later"}

// Find returns the command "sluice find".
func Find() *cli.Command {
	return &cli.Command{
		Name:      "find",
		Usage:     "show where a message is",
		ArgsUsage: "ID",
		Description: "Asks every router of the mesh for the messages with this message-id, and shows where they are: on a\n" +
			"disk, waiting, at a receiver, paused, or a dead letter. It names the routers that did not answer, and\n" +
			"shows no content. ID is text, a number, a UUID, binary in hexadecimal, or a JMSMessageID.\n" +
			"With a policy, the user's group needs allowTap: yes.\n" +
			"Exit status 0 if the message was found, 1 if no router has it, and 4 if that is not certain.\n\n" +
			"Examples:\n" +
			"   sluice find order-1017\n" +
			"   sluice find 5f0c1f0e-8f0b-4c39-9a57-0d5c6f4b7a11 --timeout 1m\n" +
			"   sluice find order-1017 --json | jq '.findings[].state'",
		Flags: slices.Concat([]cli.Flag{
			command.TimeoutFlag(0, "show what has been found after `TIME`, although routers are still reading their disks"),
		}, reportFlags(), command.ConnectFlags()),
		Action: find,
	}
}

func find(c *cli.Context) error {
	id := c.Args().First()
	if c.NArg() != 1 || id == "" {
		return command.Usagef("find needs one ID, which must not be empty")
	}
	if err := checkUTF8("the ID", id); err != nil {
		return err
	}
	opts, err := command.ConnectionTo(c, "")
	if err != nil {
		return err
	}
	ctx, stop := signal.NotifyContext(c.Context, syscall.SIGINT, syscall.SIGTERM)
	defer stop()
	opts.Inbox = &client.Inbox{MaxMessageSize: maxTapRecord}
	var receiver *goamqp.Receiver
	k, err := newConnector(c, opts, func(ctx context.Context, conn *goamqp.Conn) (err error) {
		receiver, err = attachTap(ctx, conn, opts.Inbox, findFeature, map[string]any{"find": id})
		return err
	})
	if err != nil {
		return err
	}
	defer k.close() // closing the connection also ends the search
	if err := k.connect(ctx); err != nil {
		return err
	}
	if timeout := c.Duration("timeout"); timeout > 0 {
		ctx, stop = context.WithTimeout(ctx, timeout)
		defer stop()
	}
	width, _, _ := command.Screen(c.App.Writer)
	result := &findResult{reporter: newReporter(c, ""), id: id, width: width, routers: make(map[string]searchStatus)}
	err = result.collect(ctx, func(ctx context.Context) (*goamqp.Message, error) { return opts.Inbox.Receive(ctx, receiver) })
	if refusal := tapRefusal(err); refusal != nil {
		return command.Messagesf("the router refuses the search: %s", refusal.Description)
	}
	if printErr := result.print(); printErr != nil {
		return printErr
	}
	if err != nil && ctx.Err() == nil && !errors.Is(err, context.DeadlineExceeded) {
		return command.Failed(client.Explain(err, ""))
	}
	return result.verdict()
}

// collect reads records until the search is done.
func (r *findResult) collect(ctx context.Context, receive func(context.Context) (*goamqp.Message, error)) error {
	for isNoted := false; !r.isDone && len(r.findings) < maxFindings; {
		attentive, cancel := context.WithTimeout(ctx, findSilence)
		m, err := receive(attentive)
		cancel()
		if err != nil {
			return err
		}
		var record struct {
			Found   *finding
			Routers []searchStatus
			Done    bool
		}
		text, _ := m.Value.(string)
		if err := json.Unmarshal([]byte(text), &record); err != nil {
			return fmt.Errorf("the router has sent an invalid record: %w", err)
		}
		if record.Found != nil {
			r.findings = append(r.findings, *record.Found)
		}
		for _, s := range record.Routers {
			r.routers[s.Router] = s
		}
		r.isDone = record.Done
		if !isNoted && !r.isDone && r.person && !r.quiet && time.Since(r.start) >= findNoteAfter {
			isNoted = true
			r.note("still searching at %s; Ctrl-C shows what has been found", listRouters(r.routersIn("searching")))
		}
	}
	return nil
}
