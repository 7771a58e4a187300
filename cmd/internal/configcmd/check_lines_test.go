package configcmd

import (
	"strings"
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

func TestListenerLine(t *testing.T) {
	for _, c := range []struct {
		profile          string
		requireSSL, http bool
		usersFile        string
		want             string
	}{
		{want: "AMQP"},
		{http: true, want: "HTTP"},
		{profile: "s", want: `AMQP, with or without TLS (sslProfile "s")`},
		{profile: "s", requireSSL: true, want: `AMQP, TLS (sslProfile "s")`},
		{profile: "s", http: true, want: `HTTP, TLS (sslProfile "s")`},
		{usersFile: "users", want: "AMQP"},
	} {
		cfg, _ := load(t, "listener: {host: h, port: 5672}")
		l := &cfg.Listeners[0]
		l.SSLProfile, l.RequireSSL, l.HTTP, l.SASLUsersFile = c.profile, c.requireSSL, c.http, c.usersFile
		if got, _, _ := strings.Cut(listenerLine(l), ", sessionBytes"); got != "h:5672: "+c.want {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}
