package messagecmd

import (
	"fmt"
	"strconv"
	"testing"

	goamqp "github.com/Azure/go-amqp"
	"github.com/urfave/cli/v2"

	"sluice/cmd/internal/client"
	"sluice/cmd/internal/command/commandtest"
)

func TestOptions(t *testing.T) {
	// Every command line gets an unknown SASL mechanism, so one that passes the checks fails before it connects.
	const (
		valid      = "2: --sasl unknown is not known; use none, anonymous, scram, plain, external, oauthbearer or xoauth2"
		oneAddress = "2: trace needs one ADDRESS, or --to ADDRESS"
		needsUser  = "2: --user-vhost, --from and --groups describe the sender of --user NAME"
	)
	for _, c := range []struct {
		command    func() *cli.Command
		line, want string
	}{
		{Send, "--size 0 q", valid},
		{Send, "--size -1 q", `2: --size "-1" is not valid; use a number of bytes from 0 to 1Gi, such as 100 or 64Ki`},
		{Send, "--size 1025Mi q", `2: --size "1025Mi" is not valid; use a number of bytes from 0 to 1Gi, such as 100 or 64Ki`},
		{Send, "--priority 255 q text", valid},
		{Send, "--priority 256 q text", "2: --priority must be from 0 to 255, but is 256"},
		{Send, "--priority -2 q text", "2: --priority must be from 0 to 255, but is -2"},
		{Send, "--property a= q text", valid},
		{Send, "--property =b q text", `2: --property "=b" is not valid; use NAME=VALUE`},
		{Send, "--typed-property a:string= q text", valid},
		{Send, "--typed-property a:string q text", `2: --typed-property "a:string" is not valid; use NAME:TYPE=VALUE, such as weight:int=2500`},

		{Receive, "--undeliverable-here --modify q", valid},
		{Receive, "--undeliverable-here --release q", "2: --undeliverable-here needs --modify"},
		{Receive, "--share a q", valid},
		{Receive, "--share '' q", `2: --share "" is not valid; use a name without |`},

		{Reply, "", "2: reply needs an ADDRESS and at most one TEXT, but got 0 arguments"},
		{Reply, "q", valid},
		{Reply, "q a", valid},
		{Reply, "q a b", "2: reply needs an ADDRESS and at most one TEXT, but got 3 arguments"},

		{Bench, "--size 16", valid},
		{Bench, "--size large", `2: --size "large" is not valid; use a number of bytes from 16 to 1Gi`},
		{Bench, "--size 1025Mi", `2: --size "1025Mi" is not valid; use a number of bytes from 16 to 1Gi`},

		{Tap, "--rate 1 q", valid},
		{Tap, "--rate 0 q", "2: --rate must be from 1 to 1000, but is 0"},
		{Tap, "--wait 1ms q", valid},
		{Tap, "--wait 999us q", "2: --wait must be from 1ms to 1m, but is 999µs"},
		{Tap, "--wait 1m q", valid},
		{Tap, "--wait 61s q", "2: --wait must be from 1ms to 1m, but is 1m1s"},

		{Trace, "q", valid},
		{Trace, "--to q", valid},
		{Trace, "", oneAddress},
		{Trace, "''", oneAddress},
		{Trace, "q r", oneAddress},
		{Trace, "--to q r", oneAddress},
		{Trace, "--limit 1 q", valid},
		{Trace, "--limit 0 q", "2: --limit must be from 1 to 1000, but is 0"},
		{Trace, "--limit 1000 q", valid},
		{Trace, "--limit 1001 q", "2: --limit must be from 1 to 1000, but is 1001"},
		{Trace, "--from 192.0.2.1 q", needsUser},
		{Trace, "--groups g q", needsUser},
		{Trace, "--user-vhost v q", needsUser},
		{Trace, "--user alice --from 192.0.2.1 --groups g --user-vhost v q", valid},
	} {
		cmd := c.command()
		action := cmd.Action
		if got := commandtest.ExitOf(action(commandtest.Parse(t, cmd, "--sasl unknown "+c.line))); got != c.want {
			t.Errorf("%s %s:\n got %s\nwant %s", cmd.Name, c.line, got, c.want)
		}
	}
}

func TestGroupSequenceRange(t *testing.T) {
	if strconv.IntSize < 64 {
		t.Skip("the option is an int, which cannot exceed the limit here")
	}
	for value, want := range map[string]string{
		"4294967295": "ok",
		"4294967296": "2: --group-sequence must be from 0 to 4294967295, but is 4294967296",
	} {
		if _, err := standardProperties(commandtest.Parse(t, Send(), "--group-sequence "+value)); commandtest.ExitOf(err) != want {
			t.Errorf("%s: got %s, want %s", value, commandtest.ExitOf(err), want)
		}
	}
}

func TestTextOptionsNeedUTF8(t *testing.T) {
	const remedy = " is not valid UTF-8; convert the text, for example with iconv"
	for line, want := range map[string]string{
		"--subject café --property a=café":    "ok",
		"--user-id caf\xe9":                   "ok", // binary in AMQP
		"--subject caf\xe9":                   `2: --subject "caf\xe9"` + remedy,
		"--property a=b --property c=caf\xe9": `2: --property "c=caf\xe9"` + remedy,
		"--typed-property c:string=caf\xe9":   `2: --typed-property "c:string=caf\xe9"` + remedy,
	} {
		if err := new(template).envelope(commandtest.Parse(t, Send(), line)); commandtest.ExitOf(err) != want {
			t.Errorf("%q: got %s, want %s", line, commandtest.ExitOf(err), want)
		}
	}
	_, _, err := withAddress(commandtest.Parse(t, Send(), ""), "caf\xe9")
	if want := `2: the address "caf\xe9"` + remedy; commandtest.ExitOf(err) != want {
		t.Errorf("got %s, want %s", commandtest.ExitOf(err), want)
	}
	_, err = newSubscription(commandtest.Parse(t, Receive(), "--selector caf\xe9"))
	if want := `2: --selector "caf\xe9"` + remedy; commandtest.ExitOf(err) != want {
		t.Errorf("got %s, want %s", commandtest.ExitOf(err), want)
	}
	_, err = traceQuery(commandtest.Parse(t, Trace(), "--user caf\xe9"), "q", client.Options{})
	if want := `2: --user "caf\xe9"` + remedy; commandtest.ExitOf(err) != want {
		t.Errorf("got %s, want %s", commandtest.ExitOf(err), want)
	}
}

func TestHeaderOptions(t *testing.T) {
	for line, want := range map[string]*goamqp.MessageHeader{
		"":             nil,
		"--priority 0": {Priority: 0},
		"--priority 9": {Priority: 9},
		"--durable":    {Priority: 4, Durable: true},
		"--ttl 1s":     {Priority: 4, TTL: 1e9},
	} {
		var m template
		if err := m.envelope(commandtest.Parse(t, Send(), line)); err != nil || fmt.Sprint(m.header) != fmt.Sprint(want) {
			t.Errorf("send %s: got %+v, %v; want %+v", line, m.header, err, want)
		}
	}
}

// The option --user names the sender to trace. The command logs in as that user only if it also has --password.
func TestTraceLogin(t *testing.T) {
	for line, want := range map[string]string{
		"--user alice":                            "",
		"--user alice --password p":               "alice",
		"--user alice --password p --login admin": "admin",
	} {
		c := commandtest.Parse(t, Trace(), line)
		o := client.Options{User: c.String("user"), Password: c.String("password")}
		if err := traceLogin(c, &o); err != nil || o.User != want {
			t.Errorf("trace %s: logs in as %q, %v; want %q", line, o.User, err, want)
		}
	}
}
