package client

import (
	"fmt"
	"testing"
)

func TestOptionCombinations(t *testing.T) {
	const needTLS = "--cacert, --cert, --key and --insecure need TLS; use amqps:// instead of amqp://"
	for _, c := range []struct {
		options Options
		want    string
	}{
		{Options{URL: "amqp://h"}, "<nil>"},
		{Options{URL: "amqp://h", CACert: "ca.pem"}, needTLS},
		{Options{URL: "amqp://h", Cert: "cert.pem"}, needTLS},
		{Options{URL: "amqp://h", Key: "key.pem"}, needTLS},
		{Options{URL: "amqp://h", Insecure: true}, needTLS},
		{Options{URL: "amqps://h", Key: "key.pem"}, "--key needs a certificate; use --cert FILE, too"},

		{Options{URL: "amqp://h", SASL: "plain"}, "--sasl plain needs a user; use --user NAME --password env:VARIABLE"},
		{Options{URL: "amqp://h", SASL: "plain", User: "alice"}, "<nil>"},
		{Options{URL: "amqp://h", SASL: "xoauth2", User: "alice"}, "--sasl xoauth2 needs a token; use --token-file FILE"},
		{Options{URL: "amqp://h", SASL: "xoauth2", TokenFile: "token"}, "<nil>"},

		// An error hides the user's part of a URL only if that has a password.
		{Options{URL: "http://alice@h"}, `"http://alice@h" must begin with amqp:// or amqps://, or with ws:// or wss:// for a WebSocket`},
		{Options{URL: "http://alice:p@h"}, `"http://xxxxx@h" must begin with amqp:// or amqps://, or with ws:// or wss:// for a WebSocket`},
	} {
		if _, err := c.options.resolve(); fmt.Sprint(err) != c.want {
			t.Errorf("%+v:\n got %v\nwant %s", c.options, err, c.want)
		}
	}
}

func TestPasswordOptionOverridesTheURL(t *testing.T) {
	for _, c := range []struct{ url, option, want string }{
		{"amqp://alice@h", "", ""},
		{"amqp://alice:first@h", "", "first"},
		{"amqp://alice:first@h", "second", "second"},
	} {
		got, err := Options{URL: c.url, Password: c.option}.resolve()
		if err != nil {
			t.Fatal(err)
		}
		if got.user != "alice" || got.password.Reveal() != c.want {
			t.Errorf("%+v: got the user %q and the password %q", c, got.user, got.password.Reveal())
		}
	}
}

func TestInvalidURLIsNotSplit(t *testing.T) {
	if peer, address := SplitURL("amqp://h:port/queue"); peer != "amqp://h:port/queue" || address != "" {
		t.Errorf("got %q and %q", peer, address)
	}
}
