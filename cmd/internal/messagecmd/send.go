package messagecmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os/signal"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	goamqp "github.com/Azure/go-amqp"
	"github.com/urfave/cli/v2"

	"sluice/cmd/internal/client"
	"sluice/cmd/internal/command"
)

// Send returns the command "sluice send".
func Send() *cli.Command {
	return &cli.Command{
		Name:      "send",
		Usage:     "send messages",
		ArgsUsage: "ADDRESS [TEXT...]",
		Description: "Sends each TEXT as a message, or the content of --file, or messages of --size, and waits\n" +
			"until all are accepted. ADDRESS may be a URL with a path: amqp://host/queue. Exit status 4\n" +
			"if a message was not accepted.\n\n" +
			"With --resubmit, --file has the lines of \"sluice receive --json\". Each message is restored from\n" +
			"its key \"encoded\" alone, with the same properties and body. It loses the annotations of routers,\n" +
			"including those of a dead letter, and its delivery count. Annotations that a worker has added\n" +
			"stay. Sending stops at a damaged line. An edit of another key, such as \"body\", has no effect\n" +
			"and draws a warning.\n\n" +
			"Examples:\n" +
			"   sluice send queue \"hello\"\n" +
			"   sluice send --to queue \"hello\"              # over an anonymous link\n" +
			"   sluice send queue --size 1Ki --count 100000 --presettled\n" +
			"   sluice send queue --file order.xml --property type=order --ttl 30s --durable\n" +
			"   sluice send queue --file order.json --content-type application/json --message-id order-17\n" +
			"   seq 1000 | sluice send queue --file - --lines      # each line is a message\n" +
			"   tail -f app.log | sluice send log --file - --lines\n" +
			"   sluice send jobs --file failed.jsonl --resubmit    # saved dead letters\n" +
			"   sluice send amqps://broker.example.com/queue hi --user alice --password env:PW --cacert ca.pem",
		Flags: slices.Concat([]cli.Flag{
			command.CountFlag(0, "send `N` messages (default: each TEXT once)"),
			rateFlag("send at most `N` messages per second"),
			presettledFlag(),
			windowFlag(),
			command.TimeoutFlag(0, "give up when no message was sent or settled for `TIME`"),
			&cli.StringFlag{Name: "to", Usage: "send to `ADDRESS` over an anonymous link: the address is in each message, not in the link"},
			&cli.BoolFlag{Name: "resubmit", Usage: "send the messages that \"sluice receive --json\" has saved in --file"},
		}, messageFlags(), reportFlags(), command.ConnectFlags()),
		Action: send,
	}
}

func send(c *cli.Context) error {
	texts := c.Args().Slice()
	address := ""
	if c.String("to") == "" {
		if len(texts) == 0 {
			return command.Usagef("send needs an ADDRESS, or --to ADDRESS")
		}
		address = texts[0]
		texts = texts[1:]
	}
	opts, address, err := withAddress(c, address)
	if err != nil {
		return err
	}
	t, err := newTemplate(c, texts)
	if err != nil {
		return err
	}
	count := t.count()
	if c.IsSet("count") {
		count = c.Int("count")
	}
	ctx, stop := signal.NotifyContext(c.Context, syscall.SIGINT, syscall.SIGTERM)
	defer stop()
	s := &sending{template: t, count: count, limit: newLimit(c.Float64("rate")), outstanding: newOutstanding(c.Int("window")),
		presettled: c.Bool("presettled"), timeout: c.Duration("timeout"), reporter: newReporter(c, "sent")}
	opts.Meter = &s.meter
	conn, err := client.Dial(ctx, opts)
	if err != nil {
		return err
	}
	defer conn.Close()
	s.diagnoser = newDiagnoser(conn, opts)
	return s.run(ctx, conn, address)
}

// presettled marks a message as settled. Links are attached with the settle mode mixed, which
// every peer takes, and each message says what it is.
var presettled = &goamqp.SendOptions{Settled: true}

// sending is one run of send.
type sending struct {
	template   *template
	count      int // of messages; unknown until the last one has been read
	limit      limit
	presettled bool
	timeout    time.Duration // 0: none
	reporter   *reporter
	address    string
	link       string      // its name
	diagnoser  *diagnoser  // nil if the peer cannot be asked
	timedOut   chan string // gets the diagnosis when the timeout has expired
	*outstanding

	meter    client.Meter
	writing  atomic.Uint64 // bytes that had left when the message began that is sent now
	noCredit bool          // sending ended while it waited for credit
	idled    uint64        // how often moved has found it idle
}

func (s *sending) run(ctx context.Context, conn *goamqp.Conn, address string) error {
	session, err := conn.NewSession(ctx, nil)
	if err != nil {
		return notAttached(ctx, err, address)
	}
	sender, err := session.NewSender(ctx, address, nil)
	if err != nil {
		return notAttached(ctx, err, address)
	}
	s.reporter.start = time.Now()
	s.reporter.total = uint64(max(s.count, 0))
	s.address, s.link = orTo(address, s.template.standard.To), sender.LinkName()
	stopProgress := s.reporter.follow(ctx, s.explain(ctx))
	defer stopProgress()

	interrupted := ctx
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	if s.timeout > 0 {
		s.timedOut = make(chan string, 1)
		go watch(ctx, s.timeout, s.moved, func() {
			cancel(errTimeout)
			s.timedOut <- s.diagnoser.cause(interrupted, s.link, s.address) // while the link is still attached
		})
	}
	sendErr := s.send(ctx, conn, sender)
	s.outstanding.waiting.Wait()
	stopProgress()

	sum := s.reporter.summary(&s.latency)
	if sendErr == nil && s.failure == nil {
		sendErr = detach(conn, sender)
	}
	sum.Outcomes = s.outcomes
	if well := s.refusal == "" && sendErr == nil && s.failure == nil; well || s.reporter.objects() || (s.count > 1 && sum.Messages > 0) { // or else the error says it all
		s.reporter.finish(sum)
	}
	return s.verdict(ctx, errors.Join(sendErr, s.failure))
}

func orTo(address string, to *string) string {
	if address == "" && to != nil {
		return *to
	}
	return address
}

var errTimeout = errors.New("timeout")

func (s *sending) send(ctx context.Context, conn *goamqp.Conn, sender *goamqp.Sender) error {
	for n := 0; n != s.count; n++ {
		m, size, err := s.template.message(ctx, conn, n)
		if err == io.EOF {
			s.count = n
			return nil
		}
		if err != nil {
			return err
		}
		addUserID(m, conn)
		if d := s.limit.wait(time.Now()); d > 0 {
			select {
			case <-time.After(d):
			case <-ctx.Done():
				return ctx.Err()
			}
			if !s.template.resubmit {
				*m.Properties.CreationTime = time.Now() // or the pause would look like latency
			}
		}
		if !s.presettled {
			if err := s.acquire(ctx); err != nil {
				return err
			}
		}
		s.writing.Store(s.meter.Out.Load())
		if s.presettled {
			if err := sender.Send(ctx, m, presettled); err != nil {
				s.noCredit = true
				return err
			}
			s.reporter.count(1, size)
			s.outcomes[outcomePresettled]++
			continue
		}
		expiry := expiryOf(m, time.Now())
		r, err := sender.SendWithReceipt(ctx, m, nil)
		if err != nil {
			s.noCredit = true
			return err
		}
		s.writing.Store(s.meter.Out.Load())
		s.add(s.position(n), func() (goamqp.DeliveryState, error) { return awaitOutcome(ctx, &r, expiry) }, func() { s.reporter.count(1, size) })
	}
	return nil
}

// position identifies the n-th message, which has just been read: by its line if it is resubmitted, and otherwise by n.
func (s *sending) position(n int) int {
	if s.template.resubmit {
		return s.template.lines.number
	}
	return n
}

// outcomeOf returns the name of an outcome, and what it says.
func outcomeOf(state goamqp.DeliveryState) (name, why string) {
	switch o := state.(type) {
	case *goamqp.StateAccepted:
		return outcomeAccepted, ""
	case *goamqp.StateRejected:
		return outcomeRejected, "rejected: " + client.Reason(o.Error)
	case *goamqp.StateReleased:
		return outcomeReleased, "released, because the address has no receiver, or the receiver gave it back"
	case *goamqp.StateModified:
		why = "returned (modified)"
		if o.DeliveryFailed {
			why += "; a receiver may already have processed it (delivery-failed)"
		}
		if o.UndeliverableHere {
			why += "; the receiver does not want it again (undeliverable-here)"
		}
		return outcomeModified, why
	case expiredState:
		why = "returned (modified), and has expired"
		if o.DeliveryFailed {
			why += "; a receiver may already have processed it (delivery-failed)"
		}
		return outcomeModified, why
	}
	return outcomeUnknown, "settled without an outcome; nobody knows whether it was processed"
}

// under returns how many bytes of the message that is being sent have left; 0 if
// none is, or waits for credit.
func (s *sending) under() uint64 {
	if n := s.meter.Out.Load() - s.writing.Load(); n > frameBytes {
		return n
	}
	return 0
}

// moved grows with messages, and with large ones that are being sent. It also grows while everything is sent and
// settled, and the next line is not there yet: a slow input is no standstill.
func (s *sending) moved() uint64 {
	if s.idle() {
		s.idled++
	}
	return s.reporter.messages.Load() + s.meter.Out.Load()/frameBytes + s.idled
}

// idle tells whether there is nothing to do before the next line is there.
func (s *sending) idle() bool {
	open, _ := s.oldest()
	return open == 0 && s.template.lines != nil && s.template.lines.await.Load()
}

// explain returns the function that describes a stall: by the routers' diagnosis if they have one, and otherwise by waiting.
func (s *sending) explain(ctx context.Context) func() string {
	return func() string {
		own := s.waiting()
		if own == "" {
			return ""
		}
		return cmp.Or(s.diagnoser.cause(ctx, s.link, s.address), own)
	}
}

// waiting says what is waited for; nothing if that is the next line.
func (s *sending) waiting() string {
	if s.idle() {
		return ""
	}
	open, since := s.oldest()
	switch n := s.under(); {
	case n > 0:
		return fmt.Sprintf("a message is being sent: %s so far", humanBytes(float64(n)))
	case open > 0:
		return fmt.Sprintf("the receivers of %q have not settled %s for %v",
			s.address, command.Plural(open, "message"), time.Since(since).Round(time.Second))
	}
	return fmt.Sprintf("no receiver takes messages from %q now", s.address)
}

// progress says how far a run came that did not come to its end.
func (s *sending) progress() string {
	n := s.reporter.messages.Load()
	text := s.of(n) + " settled"
	if s.presettled {
		text = s.of(n) + " sent"
	}
	if s.template.resubmit && s.refusal != "" {
		text += fmt.Sprintf(", but only %d accepted; the first that was not accepted was %s", s.outcomes[outcomeAccepted], s.refusal)
	}
	switch under := s.under(); {
	case under > 0:
		text += fmt.Sprintf("; the next one is only partly sent (%s)", humanBytes(float64(under)))
	case s.outcomes[outcomeUnknown] > 0:
		text += "; " + command.PluralOf(int(s.outcomes[outcomeUnknown]), "more was", "more were") + " sent, and may have been processed"
	case s.noCredit && n == 0:
		return fmt.Sprintf("%s sent; no receiver takes messages from %q", s.of(0), s.address)
	case s.noCredit:
		text += fmt.Sprintf("; no receiver takes more messages from %q", s.address)
	}
	return text
}

// beforeError reports how many messages were sent or accepted before an error, so that the user can continue without duplicates.
func (s *sending) beforeError() string {
	if s.presettled {
		return "Sent before that: " + command.Plural(s.outcomes[outcomePresettled], "message")
	}
	text := "Accepted before that: " + command.Plural(s.outcomes[outcomeAccepted], "message")
	if n := s.outcomes[outcomeUnknown]; n > 0 {
		text += fmt.Sprintf("; %d more may have been processed", n)
	}
	if s.refusal != "" {
		text += "; the first that was not accepted was " + s.refusal
	}
	return text
}

// of says "3 of 5 messages", or "3 messages" while nobody knows how many there will be.
func (s *sending) of(n uint64) string {
	if s.count == unknown {
		return command.Plural(n, "message")
	}
	return fmt.Sprintf("%d of %s", n, command.Plural(s.count, "message"))
}

// verdict turns what happened into the exit status.
func (s *sending) verdict(ctx context.Context, err error) error {
	if s.template.resubmit && s.refusal != "" {
		s.refusal += fmt.Sprintf(" (line %d)", s.refused)
	}
	switch {
	case context.Cause(ctx) == errTimeout:
		text := s.progress()
		if cause := <-s.timedOut; cause != "" {
			text, _, _ = strings.Cut(text, "; no receiver takes") // the cause replaces that guess
			text += ". " + cause
		} else if s.diagnoser.asksOnlyOwnRouter() {
			text += `. The cause may be at another router; run "sluice stat problems --all" where that is allowed`
		}
		return command.Messagesf("no progress for %v: %s", s.timeout, text)
	case ctx.Err() != nil && err != nil:
		return command.Messagesf("interrupted: %s", s.progress())
	case err != nil && (s.template.resubmit || len(s.outcomes) > 0):
		return fmt.Errorf("%w. %s", command.Failure(err, s.address), s.beforeError())
	case err != nil:
		return command.Failure(err, s.address)
	case s.refusal != "" && s.count == 1:
		return command.Messagesf("the message was %s", s.refusal)
	case s.refusal != "":
		return command.Messagesf("%d of %d messages were not accepted; the first of these was %s", uint64(s.count)-s.outcomes[outcomeAccepted], s.count, s.refusal)
	}
	return nil
}
