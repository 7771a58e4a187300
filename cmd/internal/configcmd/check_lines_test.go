package configcmd

import (
	"testing"

	"sluice/router/control/config"
)

// What a check says of a link route has the name that the queue has at the broker.
func TestLinkRouteLine(t *testing.T) {
	c, problems := config.LoadText("x.yaml", "linkRoute: {prefix: q, direction: in, connection: b, delExternalPrefix: q., addExternalPrefix: /queue/}\n", config.Options{})
	if len(problems) > 0 {
		t.Fatal(problems)
	}
	if got, want := linkRouteLine(&c.LinkRoutes[0]), `q/#: leads senders to connection "b", removes "q." from the beginning of addresses, puts "/queue/" in front of addresses`; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
