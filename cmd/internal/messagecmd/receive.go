package messagecmd

import (
	"context"
	"errors"
	"fmt"
	"os/signal"
	"sync/atomic"
	"syscall"
	"time"

	goamqp "github.com/Azure/go-amqp"
	"github.com/urfave/cli/v2"

	"sluice/cmd/internal/client"
	"sluice/cmd/internal/command"
)

// Receive returns the command "sluice receive".
func Receive() *cli.Command {
	return &cli.Command{
		Name:      "receive",
		Usage:     "receive messages",
		ArgsUsage: "ADDRESS",
		Description: "Receives messages, accepts them and prints their bodies. It ends after --count messages, or\n" +
			"when it is interrupted. Exit status 4 if fewer than --count messages came.\n\n" +
			"With --json, each message is written as one line before it is accepted. Its key \"encoded\" has\n" +
			"the exact bytes, which \"sluice send --resubmit\" sends again. \"value\" shows a map or list body.\n\n" +
			"Examples:\n" +
			"   sluice receive queue\n" +
			"   sluice receive queue --count 10 --timeout 5s\n" +
			"   sluice receive queue --drain                   # only the messages that are there now\n" +
			"   sluice receive 'sensors/#' --selector 'celsius > 30' --share alarms\n" +
			"   sluice receive news --sql \"p.subject = 'sport' AND [x-tenant] = 'a'\"\n" +
			"   sluice receive 'sensors/#' --headers           # with topics and annotations\n" +
			"   sluice receive queue --reject --count 1\n" +
			"   sluice receive queue --hold                    # behave like a stuck receiver\n" +
			"   sluice receive queue --json | jq -r 'select(.type == \"message\").body'\n" +
			"   sluice receive failed --json >> failed.jsonl   # save dead letters\n" +
			"   sluice receive queue --count 100000 --credit 1000 --no-body",
		Flags: append(append([]cli.Flag{
			command.CountFlag(0, "exit after `N` messages"),
			&cli.StringFlag{Name: "selector", Usage: "receive only messages that match the JMS selector `CONDITION`"},
			&cli.StringFlag{Name: "sql", Usage: "receive only messages that match the AMQP SQL filter `CONDITION`"},
			&cli.StringFlag{Name: "share", Usage: "join the shared subscription `NAME` of a topic"},
			&cli.BoolFlag{Name: "durable", Usage: "with --share: make the subscription durable, so that publishers wait for it after the command ends"},
			deliveriesFlag("credit", 100, "grant credit for `N` messages (prefetch)"),
			command.TimeoutFlag(0, "exit when no message has arrived for `TIME`"),
			&cli.BoolFlag{Name: "drain", Usage: "exit once idle (the same as --timeout 1s)"},
			&cli.BoolFlag{Name: "accept", Usage: "accept messages (the default)"},
			&cli.BoolFlag{Name: "reject", Usage: "reject messages"},
			&cli.BoolFlag{Name: "release", Usage: "release messages"},
			&cli.BoolFlag{Name: "modify", Usage: "return messages as modified (delivery-failed)"},
			&cli.BoolFlag{Name: "undeliverable-here", Usage: "with --modify: ask that the messages do not come back to this receiver"},
			&cli.BoolFlag{Name: "hold", Usage: "simulate a stuck receiver: hold up to --credit messages unsettled until exit"},
			&cli.BoolFlag{Name: "headers", Usage: "print each message's topic, headers, properties and annotations above its body"},
			noBodyFlag(), reconnectFlag(),
		}, reportFlags()...), command.ConnectFlags()...),
		Action: receive,
	}
}

func receive(c *cli.Context) error {
	if c.NArg() != 1 {
		return command.Usagef("receive needs one ADDRESS, but got %d arguments", c.NArg())
	}
	r := &receiving{count: c.Int("count"), credit: c.Int("credit"), timeout: c.Duration("timeout"), drain: c.Bool("drain"),
		print: !c.Bool("no-body"), reporter: newReporter(c, "received"), outcome: outcomeAccepted, here: c.Bool("undeliverable-here")}
	opts, address, err := withAddress(c, c.Args().First())
	if err != nil {
		return err
	}
	r.reporter.headers = c.Bool("headers")
	if r.reporter.headers && !r.print {
		r.print = true
		r.reporter.noBody = true
	}
	if r.subscription, err = newSubscription(c); err != nil {
		return err
	}
	if r.drain && r.timeout == 0 {
		r.timeout = drainTime
	}
	chosen := 0
	for flag, outcome := range map[string]string{"accept": outcomeAccepted, "reject": outcomeRejected, "release": outcomeReleased, "modify": outcomeModified, "hold": outcomeHeld} {
		if c.Bool(flag) {
			r.outcome = outcome
			chosen++
		}
	}
	switch {
	case chosen > 1:
		return command.Usagef("--accept, --reject, --release, --modify and --hold cannot be used together")
	case r.here && r.outcome != outcomeModified:
		return command.Usagef("--undeliverable-here needs --modify")
	}
	ctx, stop := signal.NotifyContext(c.Context, syscall.SIGINT, syscall.SIGTERM)
	defer stop()
	opts.Meter = &r.meter
	opts.Inbox = &r.inbox
	r.inbox.OnAbort = r.deliveryEnded
	k, err := newConnector(c, opts, func(ctx context.Context, conn *goamqp.Conn) error { return r.attach(ctx, conn, address) })
	if err != nil {
		return err
	}
	defer k.close()
	k.timeout = r.timeout // which --drain sets too
	if err := k.connect(ctx); err != nil {
		return err
	}
	return r.run(ctx, k, address)
}

// drainTime is how long nothing may come until all is there. The drain of AMQP says it sooner, but
// not all peers answer it: ActiveMQ waits for ever, and RabbitMQ 3.10 ends the session.
const drainTime = time.Second

// receiving is one run of receive.
type receiving struct {
	count    int // 0: no end
	credit   int
	timeout  time.Duration // 0: none
	drain    bool
	outcome  string
	here     bool // modified: undeliverable here
	print    bool
	reporter *reporter

	subscription subscription

	session  *goamqp.Session
	receiver *goamqp.Receiver
	inbox    client.Inbox
	meter    client.Meter
	latest   atomic.Uint64 // bytes read when the latest message was complete

	latency histogram
	issued  int // credit that no message has used
	taken   int // messages
}

func (r *receiving) attach(ctx context.Context, conn *goamqp.Conn, address string) error {
	session, err := conn.NewSession(ctx, nil)
	if err != nil {
		return notAttached(ctx, err, address)
	}
	// Credit is issued by hand, so that never more than --count are asked for.
	receiver, err := session.NewReceiver(ctx, address, r.subscription.request(&goamqp.ReceiverOptions{Credit: -1}))
	if err != nil {
		return notAttached(ctx, err, address)
	}
	r.session, r.receiver = session, receiver
	r.issued = 0
	r.deliveryEnded()
	return r.subscription.confirm(r.inbox.Attach(), address)
}

func (r *receiving) run(signals context.Context, k *connector, address string) error {
	ctx, cancel := context.WithCancelCause(signals)
	defer cancel(nil)
	r.reporter.start = time.Now()
	r.reporter.total = uint64(r.count)
	var stopProgress func()
	if !r.print || r.reporter.objects() {
		stopProgress = r.reporter.follow(ctx, r.waiting)
	} else {
		var large context.Context
		large, stopProgress = context.WithCancel(ctx)
		go r.arriving(large)
	}
	defer stopProgress()
	if r.timeout > 0 {
		go watch(ctx, r.timeout, r.moved, func() { cancel(errTimeout) })
	}
	err := k.serve(signals, address, func() error { return r.receiveAll(ctx, r.receiver) })
	stopProgress()
	s := r.reporter.summary(&r.latency)
	if err == nil || ctx.Err() != nil || errors.Is(err, errOutput) || errors.Is(err, client.ErrUndecodable) {
		r.leave(k.conn)
	}
	s.Outcomes = map[string]uint64{r.outcome: uint64(r.taken)}
	r.reporter.finish(s)
	switch {
	case k.failure != nil:
		return k.failure
	case errors.Is(err, errOutput):
		return err
	case context.Cause(ctx) == errTimeout && r.taken < r.count:
		return command.Messagesf("received only %d of %s: nothing arrived for %v", r.taken, command.Plural(r.count, "message"), r.timeout)
	case ctx.Err() != nil:
		if r.taken < r.count && context.Cause(ctx) != errTimeout {
			return command.Messagesf("interrupted after %d of %s", r.taken, command.Plural(r.count, "message"))
		}
		return nil
	case err != nil:
		return command.Failed(client.Explain(err, address))
	}
	return nil
}

// leave makes sure that the peer has handled the outcomes. Unsettled messages go back when the link ends.
// Closing a durable link would free the publishers, so such a link ends with its session.
func (r *receiving) leave(conn *goamqp.Conn) {
	if !r.subscription.durable {
		_ = detach(conn, r.receiver)
		return
	}
	ctx, done := context.WithTimeout(context.Background(), detachTimeout)
	defer done()
	_ = r.session.Close(ctx)
}

// frameBytes is what frames that carry no message amount to between two messages, at
// most: what is more is of a message.
const frameBytes = 4 << 10

// waiting says what is waited for.
func (r *receiving) waiting() string {
	if n := r.under(); n > 0 {
		return fmt.Sprintf("a message is arriving: %s so far", humanBytes(float64(n)))
	}
	return "waiting for messages"
}

// deliveryEnded notes that the bytes read so far belong to no arriving message.
func (r *receiving) deliveryEnded() { r.latest.Store(r.meter.In.Load()) }

// under returns how many bytes have come of a message that is not complete; 0 if
// there is none.
func (r *receiving) under() uint64 {
	if n := r.meter.In.Load() - r.latest.Load(); n > frameBytes {
		return n
	}
	return 0
}

// arriving tells of a large message, until ctx is done, where messages are all that is
// shown.
func (r *receiving) arriving(ctx context.Context) {
	ticker := time.NewTicker(stallTime)
	defer ticker.Stop()
	var since uint64 // bytes read before the message of which it was told last
	var told time.Time
	for {
		select {
		case <-ctx.Done():
			return
		case now := <-ticker.C:
			before := r.latest.Load()
			if r.reporter.quiet || r.under() == 0 || (since == before && now.Sub(told) < stallRepeat) {
				continue
			}
			since, told = before, now
			fmt.Fprintln(r.reporter.stderr, r.waiting())
		}
	}
}

// moved grows with messages, and with large ones that are on their way.
func (r *receiving) moved() uint64 { return r.reporter.messages.Load() + r.meter.In.Load()/frameBytes }

// topUp issues credit when half of it is used, but never for more messages than
// are wanted.
func (r *receiving) topUp(receiver *goamqp.Receiver) error {
	want := r.credit
	if r.count > 0 {
		want = min(want, r.count-r.taken)
	}
	if want <= r.issued || r.issued > r.credit/2 {
		return nil
	}
	if err := receiver.IssueCredit(uint32(want - r.issued)); err != nil {
		return err
	}
	r.issued = want
	return nil
}

func (r *receiving) receiveAll(ctx context.Context, receiver *goamqp.Receiver) error {
	for r.count == 0 || r.taken < r.count {
		if err := r.topUp(receiver); err != nil {
			return err
		}
		m, err := r.inbox.ReceiveAny(ctx, receiver)
		if err != nil {
			return err
		}
		if err := r.take(ctx, receiver, m); err != nil {
			return err
		}
	}
	return nil
}

// How long a peer has for the answer to a detach, and how long after it has answered what came
// later.
const (
	detachTimeout = client.DefaultTimeout
	detachGrace   = 100 * time.Millisecond
)

// detach closes a link. RabbitMQ 3.10 does not answer that. Once it has answered something else, it has
// handled all that came before.
func detach(conn *goamqp.Conn, link interface{ Close(context.Context) error }) error {
	ctx, done := context.WithTimeout(context.Background(), detachTimeout)
	defer done()
	closed := make(chan error, 1)
	go func() { closed <- link.Close(ctx) }()
	select {
	case err := <-closed:
		return err
	case <-time.After(detachGrace):
	}
	if err := roundTrip(ctx, conn); err != nil { // a peer may take one session only
		return <-closed
	}
	select {
	case err := <-closed:
		return err
	case <-time.After(detachGrace):
		return nil
	}
}

// roundTrip returns when the peer has answered something.
func roundTrip(ctx context.Context, conn *goamqp.Conn) error {
	session, err := conn.NewSession(ctx, nil)
	if err != nil {
		return err
	}
	return session.Close(ctx)
}

// take prints and settles a message. A message that cannot be decoded is an error unless its bytes are saved.
func (r *receiving) take(ctx context.Context, receiver *goamqp.Receiver, received client.Received) error {
	m := received.Message
	r.deliveryEnded()
	if m.Properties != nil && m.Properties.CreationTime != nil {
		r.latency.add(time.Since(*m.Properties.CreationTime))
	}
	if saved := r.print && r.reporter.objects() && !r.reporter.noBody; !saved && received.DecodeError != nil {
		return fmt.Errorf("%w; save it with --json", received.Undecodable())
	}
	if r.print {
		if err := r.reporter.printOrRelease(ctx, receiver, received); err != nil {
			return err
		}
	}
	r.taken++
	if r.outcome != outcomeHeld { // or else its credit is used up for good
		r.issued--
	}
	r.reporter.count(1, bodySize(m))
	switch r.outcome {
	case outcomeHeld:
		return nil
	case outcomeRejected:
		return receiver.RejectMessage(ctx, m, nil)
	case outcomeReleased:
		return receiver.ReleaseMessage(ctx, m)
	case outcomeModified:
		return receiver.ModifyMessage(ctx, m, &goamqp.ModifyMessageOptions{DeliveryFailed: true, UndeliverableHere: r.here})
	}
	return receiver.AcceptMessage(ctx, m)
}
