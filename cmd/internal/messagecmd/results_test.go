package messagecmd

import (
	"fmt"
	"io"
	"strings"
	"testing"

	goamqp "github.com/Azure/go-amqp"

	"sluice/amqp"
	"sluice/amqp/frames"
	"sluice/amqp/messaging"
	"sluice/cmd/internal/client"
	"sluice/cmd/internal/command"
	"sluice/cmd/internal/command/commandtest"
)

func TestSubscriptionMustBeConfirmed(t *testing.T) {
	const (
		notShared  = `4: "q" has no shared subscriptions; omit --share, or use an address that has distribution: topic`
		noSelector = `4: selectors are not applied on "q"; omit --selector, or use an address that has distribution: multicast or topic`
		noSQL      = `4: SQL filters are not applied on "q"; omit --sql, or use an address that has distribution: multicast or topic`
	)
	withoutSource := frames.Attach{}
	plain := frames.Attach{Source: &messaging.Source{}}
	offered := frames.Attach{OfferedCapabilities: []amqp.Symbol{"SHARED-SUBS"}}
	shared := frames.Attach{Source: &messaging.Source{Capabilities: []amqp.Symbol{"shared"}}}
	filtered := frames.Attach{Source: &messaging.Source{Filter: []byte("a > 1")}}
	for i, c := range []struct {
		request subscription
		reply   *frames.Attach
		want    string
	}{
		{subscription{}, &withoutSource, "ok"},
		{subscription{share: "s"}, &withoutSource, notShared},
		{subscription{share: "s"}, &plain, notShared},
		{subscription{share: "s"}, &offered, "ok"},
		{subscription{share: "s"}, &shared, "ok"},
		{subscription{selector: "a > 1"}, &withoutSource, noSelector},
		{subscription{selector: "a > 1"}, &plain, noSelector},
		{subscription{selector: "a > 1"}, &filtered, "ok"},
		{subscription{sql: "a > 1"}, &withoutSource, noSQL},
		{subscription{sql: "a > 1"}, &plain, noSQL},
		{subscription{sql: "a > 1"}, &filtered, "ok"},
	} {
		if got := commandtest.ExitOf(c.request.confirm(c.reply, "q")); got != c.want {
			t.Errorf("row %d, %+v: got %s, want %s", i, c.request, got, c.want)
		}
	}
}

func TestReplyMatchesRequest(t *testing.T) {
	request := &goamqp.MessageProperties{MessageID: "message", CorrelationID: "correlation"}
	for _, c := range []struct {
		reply *goamqp.MessageProperties
		want  bool
	}{
		{nil, false},
		{&goamqp.MessageProperties{CorrelationID: "correlation"}, true},
		{&goamqp.MessageProperties{CorrelationID: "message"}, true},
		{&goamqp.MessageProperties{CorrelationID: "other"}, false},
	} {
		if got := answers(&goamqp.Message{Properties: c.reply}, request); got != c.want {
			t.Errorf("%+v: got %v", c.reply, got)
		}
	}
}

func TestErrorsThatEndALink(t *testing.T) {
	for _, c := range []struct {
		err  error
		want bool
	}{
		{&goamqp.ConnError{}, true},
		{&goamqp.SessionError{}, true},
		{&goamqp.LinkError{}, true},
		{errOutput, false},
	} {
		if got := endsLink(c.err); got != c.want {
			t.Errorf("%T: got %v", c.err, got)
		}
	}
}

func TestErrorsThatAreRetried(t *testing.T) {
	refusal := command.Messagesf("refused")
	for _, c := range []struct {
		served bool
		err    error
		want   bool
	}{
		{false, &client.Error{Err: io.EOF}, true},
		{false, temporaryError{refusal}, false},
		{true, temporaryError{refusal}, true},
		{true, refusal, false},
	} {
		k := connector{served: c.served}
		if got := k.retries(c.err); got != c.want {
			t.Errorf("served %v, %T: got %v", c.served, c.err, got)
		}
	}
}

func TestStringsThatResembleLiterals(t *testing.T) {
	for s, want := range map[string]bool{"a": false, `a"[{`: false, `"a"`: true, "[a]": true, "{a}": true} {
		if got := resemblesLiteral(s); got != want {
			t.Errorf("%s: got %v", s, got)
		}
	}
}

func TestTraceExitStatus(t *testing.T) {
	for result, want := range map[string]string{
		`{"result": "delivered", "complete": true}`:  "ok",
		`{"result": "delivered", "complete": false}`: "4: ",
		`{"result": "refused", "complete": true}`:    "4: ",
	} {
		if got := commandtest.ExitOf(printTrace(commandtest.Parse(t, Trace(), "--json"), []byte(result))); got != want {
			t.Errorf("%s: got %q, want %q", result, got, want)
		}
	}
}

func TestTraceStepStatus(t *testing.T) {
	for _, c := range []struct {
		step traceStep
		want string
	}{
		{traceStep{Status: "refused", Reason: "why"}, "router A [refused: why]"},
		{traceStep{Status: "none", Reason: "why"}, "router A [why]"},
		{traceStep{Status: "none"}, "router A [no receiver]"},
		{traceStep{Status: "none", Steps: make([]traceStep, 1)}, "router A"},
	} {
		var b strings.Builder
		c.step.Kind, c.step.Name = "router", "A"
		c.step.write(&b, "", "")
		if got, _, _ := strings.Cut(b.String(), "\n"); got != c.want {
			t.Errorf("%+v: got %q, want %q", c.step, got, c.want)
		}
	}
}

func TestTapNamesTheClient(t *testing.T) {
	for want, p := range map[string]tapParty{
		"a client behind A": {Router: "A"},
		"app at A":          {Router: "A", Container: "app"},
	} {
		if got := p.String(); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestTapNotes(t *testing.T) {
	const (
		tapping   = "tapping \"q\" at A\n"
		linkRoute = "a link route may apply to \"q\", and link-routed messages are not shown; watch them at the broker\n"
	)
	for _, c := range []struct {
		options            string
		linkRoutes, warned bool
		want               string
	}{
		{"", false, false, tapping},
		{"--quiet", false, false, ""},
		{"", true, false, linkRoute + tapping},
		{"", true, true, tapping},
	} {
		ctx := commandtest.Parse(t, Tap(), c.options)
		p := tapPrinter{reporter: newReporter(ctx, "shown"), source: "q", missing: map[string]bool{}, warned: c.warned}
		err := p.printStatuses([]tapStatus{{Router: "A", State: "tapped", LinkRoutes: c.linkRoutes}})
		if got := fmt.Sprint(ctx.App.ErrWriter); err != nil || got != c.want {
			t.Errorf("%+v: got %q, %v", c, got, err)
		}
	}
}

func TestAcceptedIsListedUnlessAllWere(t *testing.T) {
	for accepted, want := range map[uint64]string{2: "", 1: "accepted: 1\n", 0: ""} {
		c := commandtest.Parse(t, Send(), "")
		newReporter(c, "sent").finish(summary{Messages: 2, Outcomes: map[string]uint64{outcomeAccepted: accepted}})
		if _, got, _ := strings.Cut(fmt.Sprint(c.App.ErrWriter), "\n"); got != want {
			t.Errorf("%d of 2 accepted: got %q, want %q", accepted, got, want)
		}
	}
}

func TestAddressOfASend(t *testing.T) {
	for _, c := range []struct {
		address string
		to      *string
		want    string
	}{
		{"", nil, ""},
		{"", new("to"), "to"},
		{"q", new("to"), "q"},
	} {
		if got := orTo(c.address, c.to); got != c.want {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}

func TestSendWithoutCredit(t *testing.T) {
	for settled, want := range map[uint64]string{
		0: `0 of 3 messages sent; no receiver takes messages from "q"`,
		1: `1 of 3 messages settled; no receiver takes more messages from "q"`,
	} {
		s := sending{reporter: &reporter{}, template: &template{}, outstanding: newOutstanding(1), address: "q", count: 3, noCredit: true}
		s.reporter.messages.Store(settled)
		if got := s.progress(); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
