package command

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"sluice/cmd/internal/client"
	"sluice/cmd/internal/management"
	"sluice/router/address"
	"sluice/router/control/config"
	"sluice/tests/harness/home"
)

func TestAddressSectionsInOneLine(t *testing.T) {
	const queue = "balanced, a work queue, "
	var sections []config.Address
	var want []string
	for _, c := range []struct {
		name string
		a    config.Address
		want string
	}{
		{"plain", config.Address{}, "balanced"},
		{"broker", config.Address{EgressPhase: 1, Fallback: true}, "balanced, through a waypoint, with a fallback address"},
		{"strict", config.Address{Redeliver: true, WithoutReceiver: "release", UnsettledTimeout: time.Minute, MulticastPatience: 2100 * time.Millisecond},
			"balanced, redeliver, messages are released without a receiver, receivers must settle within 1m0s, a slow receiver holds up others for at most 2s"},
		{"jobs", config.Address{WorkQueue: true, Retry: time.Minute, DeadLetterAddress: "failed"}, queue + `a failing job is tried for 1m0s and then goes to "failed"`},
		{"failed", config.Address{WorkQueue: true, WholeBytes: 32 << 20}, queue + "dead letters are kept until a reader accepts or rejects them, " +
			"jobs up to 32Mi arrive whole if memory allows (others may get only one attempt)"},
		{"whole", config.Address{WholeBytes: 1 << 20}, "balanced, messages up to 1Mi arrive whole if memory allows"},
		{"live", config.Address{StreamAll: true}, "balanced, large messages are streamed"},
		{"single", config.Address{SingleActive: true}, "balanced, a work queue with a single active receiver, " +
			"a failing job is tried for 5m0s and then is rejected (no deadLetterAddress) or kept for more attempts if nobody would resend it"},
		{"$share/s/t/a", config.Address{Pattern: "$share/s/t/a", ClientID: "till", Selector: "x = 1", SingleActive: true, DeadLetterAddress: "failed"},
			`a declared subscription of the client ID "till" with the selector "x = 1", with a single active worker, ` +
				`a failing job is tried for 5m0s and then goes to "failed"`},
		{"$share/com.example.Billing/t.orders.#", config.Address{Pattern: "$share/com.example.Billing/t.orders.#", Retry: time.Minute},
			"a declared subscription, a failing job is tried for 1m0s and then is rejected (no deadLetterAddress)"},
		{"jms", config.Address{DistributionOmitted: true, KeepSubscription: time.Hour}, "balanced, a named subscription outlives its workers for 1h0m0s"},
		{"early", config.Address{WorkQueue: true, Retry: time.Second, AcceptWhen: "queued"}, queue +
			"a failing job is tried for 1s and then is dropped (no deadLetterAddress), a job that is not durable is accepted when it is in memory"},
	} {
		match, err := address.ParsePattern(c.name)
		if err != nil {
			t.Fatal(err)
		}
		c.a.Match, c.a.Distribution = match, "balanced"
		sections, want = append(sections, c.a), append(want, c.name+": "+c.want)
	}
	if diff := cmp.Diff(want, AddressLines(sections)); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

func TestWordsOfMessages(t *testing.T) {
	for _, c := range [][2]string{
		{Plural(1, "link") + ", " + Plural(0, "link"), "1 link, 0 links"},
		{PluralOf(1, "reply", "replies") + ", " + PluralOf(2, "reply", "replies"), "1 reply, 2 replies"},
		{Suggest("jsno", []string{"text", "json"}), "; did you mean json?"},
		{Suggest("spreadsheet", []string{"text", "json", "yaml"}), "; use text, json or yaml"},
		{Suggest("spreadsheet", []string{"text"}), "; use text"},
		{LowMemory("the limit", 0) + LowMemory("the limit", 64e6), ""},
		{LowMemory("the limit", 64e6-1), "the limit is below the supported minimum of 64 MB, so the router may exceed it, stall or refuse clients; raise it"},
		{Concealed("url", "amqp://alice:secret@h"), "amqp://alice:xxxxx@h"},
		{Concealed("url", "amqp://h"), "amqp://h"},
		{Concealed("user", "alice@example.com"), "alice@example.com"},
		{ConnectWords(parse(t, "--url amqp://h --insecure --connect-timeout 3s")), " --url amqp://h --insecure --connect-timeout 3s"},
		{fmt.Sprint(OrNone(nil) == nil, len(OrNone(config.Problems{{}}))), "false 1"},
	} {
		if c[0] != c[1] {
			t.Errorf("got %q, want %q", c[0], c[1])
		}
	}
}

func TestExitStatusOfAManagementError(t *testing.T) {
	for _, c := range []struct {
		err  error
		want int
	}{
		{Usagef("wrong"), ExitUsage},
		{&management.StatusError{Code: 404}, ExitFailed},
		{&management.NoAnswer{}, ExitMessages},
		{&management.Unknown{}, ExitMessages},
		{&client.Failure{Kind: client.Lost}, ExitConnection},
		{&client.Failure{Kind: client.Refused}, ExitMessages},
		{&client.Failure{Kind: client.Other}, ExitFailed},
		{&client.Error{Err: errors.New("refused")}, ExitConnection},
	} {
		if got := NotAnswered(t.Context(), c.err); StatusOf(got) != c.want || !errors.Is(got, c.err) {
			t.Errorf("%#v: got %v with status %d, want %d", c.err, got, StatusOf(got), c.want)
		}
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if got := NotAnswered(ctx, ctx.Err()); got.Error() != "interrupted" || StatusOf(got) != ExitMessages {
		t.Errorf("got %v with status %d after an interruption", got, StatusOf(got))
	}
}

func TestEveryConnectionOptionIsUsed(t *testing.T) {
	got, err := Connection(parse(t, "--url amqp://h --vhost v --user u --password p --sasl plain --token-file t --cacert ca --cert c --key k "+
		"--key-password kp --insecure --no-hostname --connect-timeout 3s --max-frame-size 512"))
	want := client.Options{
		ContainerID: fmt.Sprint("sluice-test-", os.Getpid()), URL: "amqp://h", Vhost: "v", User: "u", Password: "p", SASL: "plain", TokenFile: "t",
		CACert: "ca", Cert: "c", Key: "k", KeyPassword: "kp", Insecure: true, NoHostname: true, Timeout: 3 * time.Second, FrameSize: 512,
	}
	if diff := cmp.Diff(want, got); diff != "" || err != nil {
		t.Errorf("%v (-want +got):\n%s", err, diff)
	}
}

func TestContextWithAURLInTheEnvironment(t *testing.T) {
	home.New(t)
	_, err := Connection(parse(t, "--context prod"))
	if want := `there is no context "prod"; "sluice context add prod --url URL" adds it`; fmt.Sprint(err) != want {
		t.Errorf("got %v, want %s", err, want)
	}
	err = EditContexts(parse(t, ""), func(s *Contexts) error {
		s.Contexts["prod"] = map[string]string{"url": "amqp://prod", "user": "alice", "insecure": "false"}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	_, err = Connection(parse(t, "--context prdo"))
	if want := `there is no context "prdo"; did you mean prod?`; fmt.Sprint(err) != want {
		t.Errorf("got %v, want %s", err, want)
	}
	if user, err := ContextUser(parse(t, "--context prod --user bob")); user != "alice" || err != nil {
		t.Errorf("the context's user is %q, %v", user, err)
	}
	for _, c := range []struct{ environment, line, url, words, note string }{
		{"", "--context prod", "amqp://prod", "", ""},
		{"amqp://prod", "--context prod", "amqp://prod", " --context prod", ""},
		{"amqp://other", "--context prod --url amqp://h", "amqp://h", " --url amqp://h --context prod", ""},
		{"amqp://other", "", "amqp://other", "", ""},
		{"amqp://other", "--context prod", "amqp://other", " --context prod",
			`warning: SLUICE_URL overrides the URL of context "prod", so any credentials go to amqp://other; unset SLUICE_URL to use the context's server` + "\n"},
	} {
		t.Setenv("SLUICE_URL", c.environment)
		var note strings.Builder
		parsed := parse(t, c.line)
		parsed.App.ErrWriter = &note
		o, err := Connection(parsed)
		if words := ConnectWords(parsed); err != nil || o.URL != c.url || o.Insecure || note.String() != c.note || c.environment != "" && words != c.words {
			t.Errorf("%+v: got %+v, the words %q, the note %q, %v", c, o, words, &note, err)
		}
	}
}

func TestValueInEachFormat(t *testing.T) {
	for line, want := range map[string]string{"": "false", "--json": "{\"a\":1}\ntrue", "-o yaml": "a: 1\ntrue"} {
		var out strings.Builder
		parsed := parse(t, line)
		parsed.App.Writer = &out
		done, err := WriteValue(parsed, map[string]int{"a": 1})
		if got := fmt.Sprint(out.String(), done); got != want || err != nil {
			t.Errorf("%q: got %q, %v; want %q", line, got, err, want)
		}
	}
}

func TestFileIsNoTerminal(t *testing.T) {
	t.Setenv("TERM", "xterm")
	t.Setenv("NO_COLOR", "")
	f, err := os.Create(filepath.Join(t.TempDir(), "output"))
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = f.Close() }()
	if _, _, screen := Screen(f); screen || OnTerminal(f) || TakesEscapes(f) || IsTerminal(f) {
		t.Error("a file is taken for a terminal")
	}
}

func TestNewPasswordFromTheOption(t *testing.T) {
	t.Setenv("GOOD", "sesame")
	t.Setenv("BROKEN", "ses\name")
	for value, want := range map[string]string{
		"env:GOOD":   "sesame <nil>",
		"env:BROKEN": " --password: the password has a line break, perhaps at its end; remove that",
	} {
		password, err := NewPassword(parse(t, "--password "+value), "alice")
		if got := fmt.Sprintf("%s %v", password, err); got != want {
			t.Errorf("%s: got %q, want %q", value, got, want)
		}
	}
}
