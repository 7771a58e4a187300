package configcmd

import (
	"testing"

	"sluice/cmd/internal/command/commandtest"
	"sluice/tests/harness/home"
)

func TestContextArguments(t *testing.T) {
	home.New(t)
	for _, c := range []struct{ line, want string }{
		{"list", "ok"},
		{"list a", `2: context list takes no arguments, but not "a"; give connection options such as --url URL`},
		{"use none", "ok"},
		{"use", "2: context use needs a NAME"},
		{"--url amqp://h add a", "ok"},
		{"--url amqp://h add none", `2: a context cannot have the name "none"; use another one`},
		{"--url amqp://h add -a", `2: a context cannot have the name "-a"; use another one`},
		{"--url amqp://h:port add a", `2: "amqp://h:port" is not a URL (invalid port ":port" after host); use amqp://HOST[:PORT] or amqps://HOST[:PORT]`},
	} {
		if got := commandtest.ExitOf(contextAction(commandtest.Parse(t, Context(), c.line))); got != c.want {
			t.Errorf("context %s:\n got %s\nwant %s", c.line, got, c.want)
		}
	}
}
