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
	for attributes, want := range map[string]string{
		"host: localhost":                                          "AMQP, no login, this machine only",
		"host: localhost, http: yes":                               "HTTP, no login, this machine only",
		"host: localhost, behindProxy: yes":                        "AMQP, no login, open to other machines",
		"host: localhost, authenticatePeer: yes, saslUsersFile: u": "AMQP, login required",
		"host: localhost, sslProfile: s":                           `AMQP, with or without TLS (sslProfile "s"), no login, this machine only`,
		"host: localhost, sslProfile: s, http: yes":                `HTTP, with or without TLS (sslProfile "s"), no login, this machine only`,
		"authenticatePeer: no, saslUsersFile: u, requireSsl: no":   "AMQP, no login, open to other machines",
		"http: yes, websockets: no":                                "HTTP, no login, carries no messages, no metrics by address",
		"http: yes, websockets: no, authenticatePeer: no":          "HTTP, no login, carries no messages",
		"saslUsersFile: u, requireSsl: no":                         "AMQP, login required, no TLS",
		"saslUsersFile: u, sslProfile: s":                          `AMQP, TLS (sslProfile "s"), login required`,
		"saslUsersFile: u, sslProfile: s, requireEncryption: yes":  `AMQP, TLS (sslProfile "s"), login required`,
		"saslUsersFile: u, sslProfile: s, requireSsl: no":          `AMQP, with or without TLS (sslProfile "s"), login required`,
		"saslMechanisms: EXTERNAL, sslProfile: s":                  `AMQP, TLS (sslProfile "s"), client certificate required`,
	} {
		cfg, _ := load(t, "sslProfile: {name: s, certFile: c, caCertFile: ca}\nlistener: {port: 5672, "+attributes+"}")
		if got, _, _ := strings.Cut(listenerLine(&cfg.Listeners[0]), ", sessionBytes"); !strings.HasSuffix(got, ":5672: "+want) {
			t.Errorf("%s: got %q, want %q", attributes, got, want)
		}
	}
}
