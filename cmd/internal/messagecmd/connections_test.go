package messagecmd

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	goamqp "github.com/Azure/go-amqp"
	"github.com/google/go-cmp/cmp"

	"sluice/cmd/internal/client"
	"sluice/cmd/internal/command"
	"sluice/cmd/internal/command/commandtest"
	"sluice/router/control/config"
	"sluice/tests/harness/bubble"
)

func sameValues(t *testing.T, what string, want, got any) {
	t.Helper()
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("%s (-want +got):\n%s", what, diff)
	}
}

// A site is the router A in fake time. In its context, the host "a" leads to the router while it is up, and other hosts fail.
type site struct {
	*bubble.Mesh
	ctx  context.Context
	down bool
}

var siteOptions = bubble.Options{PipeBytes: 256 << 10}

func newSite(t *testing.T) *site {
	s := &site{Mesh: bubble.NewMesh(t, siteOptions, "A")}
	s.Settle()
	s.ctx = client.WithDialer(t.Context(), func(hostPort string) (net.Conn, error) {
		if s.down || !strings.HasPrefix(hostPort, "a:") {
			return nil, errors.New("down")
		}
		return s.Router("A").DialConn(config.RoleNormal, 2*time.Millisecond)
	})
	return s
}

func (s *site) dial(t *testing.T) *goamqp.Conn {
	conn, err := client.Dial(s.ctx, client.Options{URL: "amqp://a", ContainerID: "test"})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = conn.Close() })
	return conn
}

func isClosed(conn *goamqp.Conn) bool {
	synctest.Wait()
	select {
	case <-conn.Done():
		return true
	default:
		return false
	}
}

func TestReconnecting(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t)
		c := commandtest.Parse(t, Receive(), "--reconnect --timeout 20s q")
		var conns []*goamqp.Conn
		k, err := newConnector(c, client.Options{URL: "amqp://b:1,amqp://a:1", ContainerID: "test"}, func(_ context.Context, conn *goamqp.Conn) error {
			conns = append(conns, conn)
			return nil
		})
		if err != nil {
			t.Fatal(err)
		}
		defer k.close()
		if err := k.connect(s.ctx); err != nil {
			t.Fatal(err)
		}
		sameValues(t, "notes", "sluice: cannot connect to amqp://b:1: down; trying again\nsluice: connected to amqp://a:1\n", fmt.Sprint(c.App.ErrWriter))

		own := errors.New("the output is full")
		if err := k.serve(s.ctx, "q", func() error { return own }); err != own || len(conns) != 1 {
			t.Fatalf("an error of the command itself: got %v after %d connections", err, len(conns))
		}

		// The first failure is followed by a new connection, and the second by an outage that outlasts the timeout.
		lost, calls := &goamqp.LinkError{}, 0
		var outage time.Time
		err = k.serve(s.ctx, "q", func() error {
			calls++
			s.down, outage = calls > 1, time.Now()
			return lost
		})
		if err != error(lost) || calls != 2 || len(conns) != 2 || command.StatusOf(k.failure) != command.ExitConnection {
			t.Fatalf("got %v and the failure %v after %d calls and %d connections", err, k.failure, calls, len(conns))
		}
		if d := time.Since(outage); d < 20*time.Second || d > 30*time.Second || !isClosed(conns[0]) || !isClosed(conns[1]) {
			t.Errorf("gave up after %v; the connections are closed: %v and %v", d, isClosed(conns[0]), isClosed(conns[1]))
		}
	})
}

func TestAttemptClosesTheConnectionBefore(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t)
		old := s.dial(t)
		k := &connector{conn: old, options: client.Options{URL: "amqp://a", ContainerID: "test"}, urls: []string{"amqp://a"}}
		k.attach = func(context.Context, *goamqp.Conn) error { return nil }
		k.note = func(text string) { t.Errorf("a note without an outage: %s", text) }
		defer k.close()
		if err := k.connect(s.ctx); err != nil || !isClosed(old) || isClosed(k.conn) {
			t.Errorf("%v; closed are the old connection: %v, and the new one: %v", err, isClosed(old), isClosed(k.conn))
		}
	})
}

func TestNotesAndPausesOfAnOutageAreBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		notes := 0
		k := &connector{urls: []string{"amqp://a"}, noted: map[string]bool{}, note: func(string) { notes++ }}
		var last time.Duration
		for i := range 100 {
			began := time.Now()
			k.pause(t.Context(), fmt.Errorf("error %d", i/2))
			last = time.Since(began)
		}
		if notes != 32 || last < 2500*time.Millisecond || last > 5*time.Second {
			t.Errorf("%d notes, and the last pause took %v", notes, last)
		}
	})
}

// The commands rely on go-amqp to end a send whose message waits for the session window.
func TestSendEndsWhileTheSessionWindowIsClosed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t)
		s.Router("A").Receiver("stalled", "q", 1)
		session, err := s.dial(t).NewSession(s.ctx, nil)
		if err != nil {
			t.Fatal(err)
		}
		sender, err := session.NewSender(s.ctx, "q", nil)
		if err != nil {
			t.Fatal(err)
		}
		ctx, cancel := context.WithCancel(s.ctx)
		time.AfterFunc(5*time.Second, cancel)
		start := time.Now()
		_, err = sender.SendWithReceipt(ctx, goamqp.NewMessage(make([]byte, 24<<20)), nil)
		if took := time.Since(start); !errors.Is(err, context.Canceled) || took != 5*time.Second {
			t.Errorf("the send returned %v after %v", err, took)
		}
	})
}

func TestRoutersThatADiagnosisAsks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t)
		s.AddEdge(siteOptions, "E").Join(s.Router("A"))
		s.Settle()
		agents := &command.Agents{Options: client.Options{URL: "amqp://a", ContainerID: "test"}, Timeout: time.Second}
		defer agents.Close()
		c, err := agents.Connect(s.ctx)
		if err != nil {
			t.Fatal(err)
		}
		d := newDiagnoser(s.dial(t), agents.Options)
		var ids []string
		for _, r := range d.meshRouters(s.ctx, c, agents.Directory) {
			ids = append(ids, r.ID)
		}
		sameValues(t, "with access to the mesh", []any{[]string{"A", "E"}, false}, []any{ids, d.asksOnlyOwnRouter()})
		d.asksMesh.Store(false)
		sameValues(t, "without", []any{0, true}, []any{len(d.meshRouters(s.ctx, c, agents.Directory)), d.asksOnlyOwnRouter()})
	})
}

func TestOnlySomeRefusalsAreTemporary(t *testing.T) {
	for err, want := range map[error]bool{
		&goamqp.Error{Condition: "qd:no-route-to-dest"}:            true,
		&goamqp.Error{Condition: goamqp.ErrCondUnauthorizedAccess}: false,
		errors.New("other"): false,
	} {
		sameValues(t, err.Error(), want, errors.As(notAttached(t.Context(), err, "q"), new(temporaryError)))
	}
}

func TestReasonsForAReturnedMessage(t *testing.T) {
	const returned = "returned (modified)"
	for want, state := range map[string]*goamqp.StateModified{
		returned: {},
		returned + "; a receiver may already have processed it (delivery-failed)": {DeliveryFailed: true},
		returned + "; the receiver does not want it again (undeliverable-here)":   {UndeliverableHere: true},
	} {
		name, why := outcomeOf(state)
		sameValues(t, "outcome", []string{"modified", want}, []string{name, why})
	}
}

// A send that waits for its next line is not stalled.
func TestSlowInputIsNoStall(t *testing.T) {
	s := &sending{template: &template{lines: new(lines)}, address: "q", reporter: new(reporter), outstanding: newOutstanding(1)}
	state := func() []any {
		before := s.moved()
		return []any{s.moved() > before, s.explain(t.Context())()}
	}
	sameValues(t, "waiting for credit", []any{false, `no receiver takes messages from "q" now`}, state())
	s.template.lines.await.Store(true)
	sameValues(t, "waiting for a line", []any{true, ""}, state())
}

func TestTimeoutOfASendNamesTheCause(t *testing.T) {
	const none = "4: no progress for 5s: 0 of 2 messages sent"
	ctx, cancel := context.WithCancelCause(t.Context())
	cancel(errTimeout)
	for _, c := range []struct {
		diagnoser   *diagnoser
		cause, want string
	}{
		{nil, "", none + `; no receiver takes messages from "q"`},
		{new(diagnoser), "The broker is down", none + ". The broker is down"},
		{new(diagnoser), "", none + `; no receiver takes messages from "q". The cause may be at another router; run "sluice stat problems --all" where that is allowed`},
	} {
		s := &sending{
			template: &template{}, address: "q", count: 2, timeout: 5 * time.Second, noCredit: true,
			reporter: new(reporter), outstanding: newOutstanding(1), diagnoser: c.diagnoser, timedOut: make(chan string, 1),
		}
		s.timedOut <- c.cause
		sameValues(t, "verdict", c.want, commandtest.ExitOf(s.verdict(ctx, ctx.Err())))
	}
}

func TestMessagesFromOptions(t *testing.T) {
	for _, c := range []struct {
		line       string
		body       string
		properties map[string]any
	}{
		{"--size 38", "abcdefghijklmnopqrstuvwxyz0123456789ab", nil},
		{"--property a=1 --typed-property b:string=2 héllo", "héllo", map[string]any{"a": "1", "b": "2"}},
	} {
		parsed := commandtest.Parse(t, Send(), c.line)
		template, err := newTemplate(parsed, parsed.Args().Slice())
		if err != nil {
			t.Fatal(err)
		}
		m, size, err := template.message(t.Context(), nil, 0)
		if err != nil {
			t.Fatal(err)
		}
		sameValues(t, c.line, []any{c.body, len(c.body), c.properties}, []any{bodyText(m), size, m.ApplicationProperties})
	}
}

func TestBlankFiltersAreNotRequested(t *testing.T) {
	c := commandtest.Parse(t, Receive(), "--share alarms q")
	if err := errors.Join(c.Set("selector", " "), c.Set("sql", " ")); err != nil {
		t.Fatal(err)
	}
	s, err := newSubscription(c)
	if err != nil {
		t.Fatal(err)
	}
	o := s.request(new(goamqp.ReceiverOptions))
	sameValues(t, "attach", []any{0, "alarms|global", []string{"topic", "shared", "global"}, []string{"SHARED-SUBS"}},
		[]any{len(o.Filters), o.Name, o.SourceCapabilities, o.DesiredCapabilities})
}

func TestRateOfZeroIsNoLimit(t *testing.T) {
	for _, rate := range []float64{0, -1} {
		if l := newLimit(rate); l.interval != 0 {
			t.Errorf("rate %v: the interval is %v", rate, l.interval)
		}
	}
}

func TestLongStepsOfATraceContinueUnderTheirBranch(t *testing.T) {
	long := strings.Repeat("x", 90)
	r := traceResult{Summary: "Done.", Notes: []string{"B is silent"}, Path: traceStep{
		Kind: "router", Name: "A", Detail: long, Steps: []traceStep{{Kind: "receiver", Name: "r", Detail: long}},
	}}
	sameValues(t, "text", "router A\n│  ("+long+")\n└─ receiver r\n      ("+long+")\n\nDone.\nIncomplete: B is silent.\n", r.text())
}
