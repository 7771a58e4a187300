package messagecmd

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"os/signal"
	"slices"
	"strconv"
	"syscall"
	"time"

	goamqp "github.com/Azure/go-amqp"
	"github.com/urfave/cli/v2"

	"sluice/cmd/internal/client"
	"sluice/cmd/internal/command"
)

// Request returns the command "sluice request".
func Request() *cli.Command {
	return &cli.Command{
		Name:      "request",
		Usage:     "send requests and print the replies",
		ArgsUsage: "ADDRESS [TEXT...]",
		Description: "Sends each TEXT as a request, or the content of --file. It prints the reply to one request\n" +
			"before it sends the next. Replies come to a temporary address, or to --reply-to. Exit\n" +
			"status 4 if a reply does not arrive in time, or if a request was not accepted.\n\n" +
			"Examples:\n" +
			"   sluice request upper \"hello\"\n" +
			"   sluice request prices --file query.json --property operation=list --timeout 1m\n" +
			"   sluice request news \"who is there?\" --replies 3     # from three receivers of a multicast address\n" +
			"   sluice request amqp://rabbit/work hi --reply-to answers     # RabbitMQ 3 needs a queue for replies",
		Flags: slices.Concat([]cli.Flag{
			command.CountFlag(0, "send `N` requests (default: each TEXT once)"),
			&cli.IntFlag{Name: "replies", Value: 1, Usage: "wait for `N` replies to each request"},
			command.TimeoutFlag(10*time.Second, "wait at most `TIME` for the replies to a request"),
		}, messageFlags(), reportFlags(), command.ConnectFlags()),
		Action: request,
	}
}

func request(c *cli.Context) error {
	if c.NArg() == 0 {
		return command.Usagef("request needs an ADDRESS")
	}
	r := &requesting{replies: c.Int("replies"), timeout: c.Duration("timeout"), replyTo: c.String("reply-to"), reporter: newReporter(c, "")}
	if r.replies < 1 {
		return command.Usagef("--replies must be at least 1, but is %d", r.replies)
	}
	opts, address, err := withAddress(c, c.Args().First())
	if err != nil {
		return err
	}
	t, err := newTemplate(c, c.Args().Tail())
	if err != nil {
		return err
	}
	r.address = address
	opts.Inbox = &r.inbox
	ctx, stop := signal.NotifyContext(c.Context, syscall.SIGINT, syscall.SIGTERM)
	defer stop()
	conn, err := client.Dial(ctx, opts)
	if err != nil {
		return err
	}
	defer conn.Close()
	if err := r.attach(ctx, conn); err != nil {
		return err
	}
	defer detach(conn, r.receiver) // flushes the outcome of the last reply
	count := t.count()
	if c.IsSet("count") {
		count = c.Int("count")
	}
	for n := 0; n != count; n++ {
		m, _, err := t.message(ctx, conn, n)
		switch {
		case err == io.EOF:
			return nil
		case err != nil:
			return r.ended(ctx, ctx, err, "%s answered", command.Plural(n, "request"))
		}
		addUserID(m, conn)
		if err := r.ask(ctx, m); err != nil {
			return err
		}
	}
	return nil
}

// requesting is one run of request.
type requesting struct {
	address  string
	replyTo  string // where the service sends replies
	named    bool   // replyTo was given: others may use it, too
	replies  int    // to each request
	timeout  time.Duration
	reporter *reporter

	inbox    client.Inbox
	conn     *goamqp.Conn
	sender   *goamqp.Sender
	receiver *goamqp.Receiver
}

// attach makes a link for the replies, and one for the requests. Each has a session, because
// RabbitMQ refuses a link by the end of its session.
func (r *requesting) attach(ctx context.Context, conn *goamqp.Conn) error {
	r.conn = conn
	r.named = r.replyTo != ""
	in, err := conn.NewSession(ctx, nil)
	if err == nil {
		r.receiver, err = in.NewReceiver(ctx, r.replyTo, &goamqp.ReceiverOptions{DynamicAddress: !r.named, Credit: 10})
	}
	switch {
	case err != nil && r.named:
		return notAttached(ctx, err, r.replyTo)
	case err != nil && ctx.Err() == nil:
		f := client.ExplainAttach(err, "")
		if f.Kind == client.Refused {
			return command.Messagesf("%w; with --reply-to ADDRESS, the replies can come from a queue instead", client.ExplainReplies(err, r.address))
		}
		return command.Failed(f)
	case err != nil:
		return command.Messagesf("interrupted")
	}
	r.replyTo = r.receiver.Address()
	out, err := conn.NewSession(ctx, nil)
	if err == nil {
		r.sender, err = out.NewSender(ctx, r.address, nil)
	}
	if err != nil {
		return notAttached(ctx, err, r.address)
	}
	return nil
}

// ask sends a request, and prints the replies.
func (r *requesting) ask(ctx context.Context, m *goamqp.Message) error {
	interrupted := ctx
	ctx, cancel := context.WithTimeout(ctx, r.timeout)
	defer cancel()
	if !r.reporter.quiet && !r.reporter.objects() && r.timeout > stallTime {
		hint := time.AfterFunc(stallTime, func() {
			_, _ = fmt.Fprintf(r.reporter.stderr, "waiting for a reply from %q, for at most %v\n", r.address, r.timeout)
		})
		defer hint.Stop()
	}
	p := m.Properties
	p.ReplyTo = &r.replyTo
	p.MessageID = cmp.Or[any](p.MessageID, strconv.FormatUint(rand.Uint64(), 36))
	p.CorrelationID = cmp.Or[any](p.CorrelationID, p.MessageID)
	expiry := expiryOf(m, time.Now())
	receipt, err := r.sender.SendWithReceipt(ctx, m, nil)
	if err != nil {
		return r.ended(interrupted, ctx, err, "no service took the request to %q", r.address)
	}
	// A service may reply before it accepts the request, or never accept it.
	refused := make(chan string, 1)
	settled := make(chan struct{})
	receiving, stop := context.WithCancel(ctx)
	defer stop()
	go func() {
		defer close(settled)
		state, err := awaitOutcome(receiving, &receipt, expiry)
		if err != nil {
			return
		}
		name, why := outcomeOf(state)
		if name == outcomeReleased {
			why = fmt.Sprintf("released: nobody serves %q, or its service gave the request back", r.address)
		}
		if name != outcomeAccepted {
			refused <- why
			stop()
		}
	}()
	for n := 0; n < r.replies; {
		reply, err := r.inbox.ReceiveAny(receiving, r.receiver)
		if err = cmp.Or(err, reply.Undecodable()); err != nil {
			stop()
			<-settled
			select {
			case why := <-refused:
				return command.Messagesf("the request was %s", why)
			default:
			}
			return r.ended(interrupted, ctx, err, "received only %d of %s", n, command.PluralOf(r.replies, "reply", "replies"))
		}
		if r.named && !answers(reply.Message, p) {
			if err := r.receiver.ReleaseMessage(ctx, reply.Message); err != nil {
				return command.Failed(client.Explain(err, r.replyTo))
			}
			continue
		}
		if err := r.reporter.printOrRelease(ctx, r.receiver, reply); err != nil {
			return err
		}
		if err := r.receiver.AcceptMessage(ctx, reply.Message); err != nil {
			return command.Failed(client.Explain(err, r.replyTo))
		}
		n++
	}
	return nil
}

// ended says why a request has come to nothing.
func (r *requesting) ended(interrupted, limited context.Context, err error, format string, args ...any) error {
	text := fmt.Sprintf(format, args...)
	switch {
	case interrupted.Err() != nil:
		return command.Messagesf("interrupted: %s", text)
	case limited.Err() != nil:
		return command.Messagesf("%s within %v", text, r.timeout)
	}
	return command.Failure(err, r.address)
}

// answers tells whether a message is the reply to a request. Services return either of its IDs.
func answers(m *goamqp.Message, request *goamqp.MessageProperties) bool {
	return m.Properties != nil && (m.Properties.CorrelationID == request.CorrelationID || m.Properties.CorrelationID == request.MessageID)
}
