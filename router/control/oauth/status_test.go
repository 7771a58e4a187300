package oauth_test

import (
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rs/zerolog"

	"sluice/amqp/sasl"
	"sluice/router/control/auth"
	"sluice/router/control/oauth"
	"sluice/router/control/oauth/oauthtest"
)

func TestStatusAndInheritedKeys(t *testing.T) {
	in(t, oauth.Spec{}, false, func(t *testing.T, w *world) {
		fetchedAt := time.Now()
		time.Sleep(time.Minute)
		otherIssuer, otherKeys := w.Spec(), w.Spec()
		otherIssuer.Issuer, otherKeys.JWKSURL = "http://other", "http://idp/other"
		for i, spec := range []oauth.Spec{w.Spec(), otherIssuer, otherKeys} {
			p := oauth.New(spec, oauth.Network{}, auth.NewQueue(), zerolog.Nop())
			p.Inherit(w.Provider)
			keys, fetched, failure := p.Status()
			if inherits := i == 0; (keys == 1) != inherits || fetched.Equal(fetchedAt) != inherits || failure != nil {
				t.Errorf("%+v: %d keys from %v, %v", spec, keys, fetched, failure)
			}
		}
	})
}

func TestClaimsThatAreMissingOrMisplaced(t *testing.T) {
	in(t, oauth.Spec{UserClaim: "a.b.c"}, false, func(t *testing.T, w *world) {
		type claims = map[string]any
		token := w.issuer.Token("", claims{"a": claims{"x": 1}, "a.b": claims{"c": "ada"}})
		w.want(t, "a name with a dot", token, "ada")
		if got := w.Claimed(token) + "," + w.Claimed("password"); got != "ada," {
			t.Errorf("claimed users: %s", got)
		}
		w.want(t, "a path that splits a word", w.issuer.Token("", claims{"": claims{".b.c": "ada"}}), "the token has no user name")
		w.want(t, "nbf", w.issuer.Token("", claims{"nbf": "soon"}), "the claim nbf of the token (not valid before) is not a time")
	})
	if oauth.Is("e30.e30.") {
		t.Error("a text without an algorithm counts as a token")
	}
}

func TestOnlyTheListedAlgorithms(t *testing.T) {
	in(t, oauth.Spec{Algorithms: []string{"RS256", "EdDSA"}}, false, func(t *testing.T, w *world) {
		w.want(t, "ES256", w.issuer.Token("ada", nil), `the token is signed with the algorithm "ES256", which the oauthProvider does not allow`)
	})
	in(t, oauth.Spec{Algorithms: []string{"ES256"}}, false, func(t *testing.T, w *world) {
		w.want(t, "ES256", w.issuer.Token("ada", nil), "ada")
	})
}

func TestWhyAFetchFails(t *testing.T) {
	const document = "http://idp/.well-known/openid-configuration"
	answer := func(status int, text string) http.HandlerFunc {
		return func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Location", document)
			w.WriteHeader(status)
			_, _ = io.WriteString(w, text)
		}
	}
	for _, c := range []struct {
		tokenFile string
		handler   http.HandlerFunc
		want      string
	}{
		{"", answer(200, `{"issuer": "http://other"}`), document + ` names another issuer, "http://other"; set issuer`},
		{"", answer(200, `{"issuer": "http://idp"}`), document + " does not say where the keys are"},
		{"", answer(403, ""), document + " answers 403 Forbidden; if it needs a bearer token"},
		{"", answer(302, ""), document + ": the server redirects to " + document},
		{"", answer(200, strings.Repeat(" ", 1<<20+1)), "the answer from " + document + " has more than 1048576 bytes"},
		{"token", answer(200, ""), "tokenFile is not sent to " + document + " without encryption"},
	} {
		synctest.Test(t, func(t *testing.T) {
			network, server := &memory{make(chan net.Conn), make(chan struct{})}, &http.Server{Handler: c.handler}
			spec := oauth.Spec{Issuer: "http://idp", TokenFile: c.tokenFile, Audiences: []string{oauthtest.Audience}, UserClaim: "sub"}
			p := oauth.New(spec, oauth.Network{Dial: network.dial}, auth.NewQueue(), zerolog.Nop())
			ctx, stop := context.WithCancel(t.Context())
			var running sync.WaitGroup
			running.Go(func() { _ = server.Serve(network) })
			running.Go(func() { p.Run(ctx) })
			synctest.Wait()
			if _, _, err := p.Status(); err == nil || !strings.HasPrefix(err.Error(), c.want) {
				t.Errorf("got %v, want %s", err, c.want)
			}
			stop()
			_ = server.Close()
			running.Wait()

			_, err := p.Verify(t.Context(), somewhere, oauthtest.New(spec.Issuer).Token("ada", nil))
			if !errors.Is(err, sasl.ErrBusy) || !strings.HasPrefix(err.Error(), "the token cannot be checked, because its oauthProvider was removed") {
				t.Errorf("after the end: %v", err)
			}
		})
	}
}
