package messagecmd

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"slices"
	"strings"
	"syscall"
	"time"

	goamqp "github.com/Azure/go-amqp"
	"github.com/urfave/cli/v2"

	"sluice/cmd/internal/client"
	"sluice/cmd/internal/command"
	"sluice/cmd/internal/platform"
	"sluice/cmd/internal/render"
	"sluice/router/control/measure"
)

// maxDescription is the most bytes of the error in a rejection, which must fit into one frame.
const maxDescription = 4000

// Reply returns the command "sluice reply".
func Reply() *cli.Command {
	return &cli.Command{
		Name:      "reply",
		Usage:     "answer requests",
		ArgsUsage: "ADDRESS [TEXT]",
		Description: "Receives requests and prints them. The reply to each is TEXT, the output of the command in\n" +
			"--exec, or else the request itself. If the command fails, the request is rejected. Requests\n" +
			"are answered one after the other; start \"sluice reply\" several times to share the work.\n" +
			"On SIGTERM it finishes the current request first. A second signal, or Ctrl-C, releases that\n" +
			"request instead.\n\n" +
			"Examples:\n" +
			"   sluice reply echo\n" +
			"   sluice reply status \"all is well\"\n" +
			"   sluice reply upper --exec 'tr a-z A-Z'          # the request is its standard input\n" +
			"   sluice reply upper --exec 'tr a-z A-Z' --count 1 --timeout 1m",
		Flags: slices.Concat([]cli.Flag{
			&cli.StringFlag{Name: "exec", Usage: "reply with the output of the shell command `COMMAND`"},
			command.CountFlag(0, "exit after `N` requests"),
			command.TimeoutFlag(0, "exit when no request has arrived for `TIME`"),
			command.QuietFlag("do not print the requests"),
			reconnectFlag(),
		}, command.ObjectFlags(), command.ConnectFlags()),
		Action: reply,
	}
}

func reply(c *cli.Context) error {
	if c.NArg() < 1 || c.NArg() > 2 {
		return command.Usagef("reply needs an ADDRESS and at most one TEXT, but got %d arguments", c.NArg())
	}
	r := &replying{command: c.String("exec"), count: c.Int("count"), timeout: c.Duration("timeout"), reporter: newReporter(c, "")}
	if c.NArg() == 2 {
		text := c.Args().Get(1)
		r.text = &text
	}
	switch {
	case r.text != nil && r.command != "":
		return command.Usagef("TEXT and --exec cannot be used together")
	}
	opts, address, err := withAddress(c, c.Args().First())
	if err != nil {
		return err
	}
	r.address = address
	opts.Inbox = &r.inbox
	ctx, work, stop := notifyGracefully(c.Context)
	defer stop()
	k, err := newConnector(c, opts, r.attach)
	if err != nil {
		return err
	}
	defer k.close()
	if err := k.connect(ctx); err != nil {
		return err
	}
	return r.run(ctx, work, k)
}

// notifyGracefully returns a context that ends at the first signal, and one for the work at hand that outlasts one SIGTERM.
func notifyGracefully(parent context.Context) (ctx, work context.Context, stop func()) {
	work, abort := context.WithCancel(parent)
	ctx, finish := context.WithCancel(work)
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, syscall.SIGINT, syscall.SIGTERM)
	go func() {
		defer abort()
		defer finish()
		for s := range signals {
			if s != syscall.SIGTERM || ctx.Err() != nil {
				return
			}
			finish()
		}
	}()
	return ctx, work, func() {
		signal.Stop(signals)
		close(signals)
	}
}

// replying is one run of reply.
type replying struct {
	address  string
	text     *string // the answer to everything
	command  string
	count    int           // 0: no end
	timeout  time.Duration // 0: none
	reporter *reporter

	inbox     client.Inbox
	handled   int
	conn      *goamqp.Conn
	receiver  *goamqp.Receiver
	anonymous *goamqp.Sender // nil if the peer takes no link without an address
}

func (r *replying) attach(ctx context.Context, conn *goamqp.Conn) error {
	session, err := conn.NewSession(ctx, nil)
	if err != nil {
		return notAttached(ctx, err, r.address)
	}
	// Without credit of its own, a service that is busy leaves requests to others.
	receiver, err := session.NewReceiver(ctx, r.address, &goamqp.ReceiverOptions{Credit: -1})
	if err != nil {
		return notAttached(ctx, err, r.address)
	}
	r.conn = conn
	r.receiver = receiver
	if r.anonymous, err = r.sender(ctx, ""); err != nil && client.ExplainAttach(err, "").Kind != client.Refused {
		return notAttached(ctx, err, "")
	}
	return nil
}

func (r *replying) run(ctx, work context.Context, k *connector) error {
	err := k.serve(ctx, r.address, func() error { return r.handleAll(ctx, work) })
	_ = detach(r.conn, r.receiver) // the connection is closed next
	switch n, timedOut := r.handled, errors.Is(err, context.DeadlineExceeded); {
	case k.failure != nil:
		return k.failure
	case ctx.Err() != nil && n < r.count:
		return command.Messagesf("interrupted after %d of %s", n, command.Plural(r.count, "request"))
	case timedOut && n < r.count:
		return command.Messagesf("received only %d of %s: nothing arrived for %v", n, command.Plural(r.count, "request"), r.timeout)
	case err == nil, timedOut, ctx.Err() != nil:
		return nil
	}
	return command.Failed(client.Explain(err, r.address))
}

// handleAll answers the requests of one connection.
func (r *replying) handleAll(ctx, work context.Context) error {
	for ; ctx.Err() == nil && (r.count == 0 || r.handled < r.count); r.handled++ {
		request, err := r.next(ctx, r.receiver)
		if err = cmp.Or(err, request.Undecodable()); err != nil {
			return err
		}
		if err := r.handle(work, r.receiver, request, func() bool { return ctx.Err() != nil }); err != nil {
			return err
		}
	}
	return nil
}

// next waits for a request.
func (r *replying) next(ctx context.Context, receiver *goamqp.Receiver) (client.Received, error) {
	if err := receiver.IssueCredit(1); err != nil {
		return client.Received{}, err
	}
	if r.timeout > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, r.timeout)
		defer cancel()
	}
	return r.inbox.ReceiveAny(ctx, receiver)
}

// handle answers a request and settles it.
func (r *replying) handle(ctx context.Context, receiver *goamqp.Receiver, received client.Received, stopping func() bool) error {
	request := received.Message
	if !r.reporter.quiet {
		if err := r.reporter.printOrRelease(ctx, receiver, received); err != nil {
			return err
		}
	}
	if request.Properties == nil || request.Properties.ReplyTo == nil {
		r.note("a request gets no reply, because it has no reply-to address")
		return receiver.AcceptMessage(ctx, request)
	}
	answer, err := r.answer(ctx, request)
	if err != nil {
		if stopping() { // the signal may have ended the command too, and another service may do it
			return receiver.ReleaseMessage(context.WithoutCancel(ctx), request)
		}
		r.note("%v", err)
		text := strings.ToValidUTF8(measure.Cut(err.Error(), maxDescription), "\ufffd") // it quotes the command's output
		return receiver.RejectMessage(ctx, request, &goamqp.Error{Condition: goamqp.ErrCondInternalError, Description: text})
	}
	if err := r.send(ctx, answer); err != nil {
		r.note("a reply to %q was not delivered, but %v", *answer.Properties.To, err)
	}
	return receiver.AcceptMessage(ctx, request)
}

func (r *replying) note(format string, args ...any) {
	fmt.Fprintf(r.reporter.stderr, "sluice: %s\n", render.Line(fmt.Sprintf(format, args...)))
}

// answer makes the reply to a request.
func (r *replying) answer(ctx context.Context, request *goamqp.Message) (*goamqp.Message, error) {
	now := time.Now()
	p := request.Properties
	m := &goamqp.Message{Properties: &goamqp.MessageProperties{To: p.ReplyTo, CorrelationID: p.CorrelationID, CreationTime: &now}}
	if p.CorrelationID == nil {
		m.Properties.CorrelationID = p.MessageID
	}
	switch {
	case r.text != nil:
		setBody(m, textBody(*r.text))
	case r.command != "":
		text, err := r.execute(ctx, bodyText(request))
		if err != nil {
			return nil, err
		}
		setBody(m, textBody(text))
	default:
		m.Value = request.Value
		m.Data = request.Data
		m.Sequence = request.Sequence
	}
	return m, nil
}

// execute returns what the command makes of a request, without the last end of a line.
func (r *replying) execute(ctx context.Context, request string) (string, error) {
	var out, problems bytes.Buffer
	c := platform.Shell(ctx, r.command)
	c.Stdin = strings.NewReader(request)
	c.Stdout = &out
	c.Stderr = &problems
	if err := c.Run(); err != nil {
		first := strings.SplitAfterN(strings.TrimSpace(problems.String()), "\n", 2)[0]
		if first == "" {
			return "", fmt.Errorf("the command for replies failed (%w)", err)
		}
		return "", fmt.Errorf("the command for replies failed (%w) and printed: %s", err, platform.TrimLineEnd(first))
	}
	return platform.TrimLineEnd(out.String()), nil
}

// replyTimeout is how long a client may take to receive its reply.
const replyTimeout = 10 * time.Second

// send sends a reply.
func (r *replying) send(ctx context.Context, m *goamqp.Message) error {
	ctx, cancel := context.WithTimeout(ctx, replyTimeout)
	defer cancel()
	sender := r.anonymous
	if sender == nil {
		var err error
		if sender, err = r.sender(ctx, *m.Properties.To); err != nil {
			return client.ExplainAttach(err, *m.Properties.To)
		}
		defer detach(r.conn, sender)
	}
	addUserID(m, r.conn)
	receipt, err := sender.SendWithReceipt(ctx, m, nil)
	if err != nil {
		return err
	}
	state, err := client.Outcome(ctx, &receipt)
	if err != nil {
		return err
	}
	if name, why := outcomeOf(state); name != outcomeAccepted {
		return errors.New(why)
	}
	return nil
}

// sender makes a link to an address, in a session of its own: RabbitMQ refuses a link by the end
// of its session.
func (r *replying) sender(ctx context.Context, address string) (*goamqp.Sender, error) {
	session, err := r.conn.NewSession(ctx, nil)
	if err != nil {
		return nil, err
	}
	return session.NewSender(ctx, address, nil)
}
