package oauth_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/rs/zerolog"

	"sluice/amqp/sasl"
	"sluice/router/control/auth"
	"sluice/router/control/oauth"
	"sluice/router/control/oauth/oauthtest"
)

// memory is a network with one server.
type memory struct {
	conns  chan net.Conn
	closed chan struct{}
}

func (m *memory) Accept() (net.Conn, error) {
	select {
	case c := <-m.conns:
		return c, nil
	case <-m.closed:
		return nil, net.ErrClosed
	}
}

func (m *memory) Close() error   { close(m.closed); return nil }
func (m *memory) Addr() net.Addr { return &net.TCPAddr{} }

func (m *memory) dial(context.Context, string, string) (net.Conn, error) {
	here, there := net.Pipe()
	select {
	case m.conns <- there:
		return here, nil
	case <-m.closed:
		return nil, errors.New("connection refused")
	}
}

// A world is a provider with its issuer, in a bubble with its own time.
type world struct {
	*oauth.Provider
	issuer *oauthtest.Issuer
	log    *lines
}

// lines are those of a log.
type lines struct {
	sync.Mutex
	bytes.Buffer
}

func (l *lines) Write(b []byte) (int, error) {
	l.Lock()
	defer l.Unlock()
	return l.Buffer.Write(b)
}

// all is what has been logged.
func (l *lines) all() string {
	synctest.Wait()
	l.Lock()
	defer l.Unlock()
	return l.String()
}

// in runs f in a world where spec is in force, and the issuer is down at first if it says so.
func in(t *testing.T, spec oauth.Spec, down bool, f func(t *testing.T, w *world)) {
	synctest.Test(t, func(t *testing.T) {
		w := &world{issuer: oauthtest.New("http://idp"), log: new(lines)}
		w.issuer.Down(down)
		network := &memory{make(chan net.Conn), make(chan struct{})}
		server := &http.Server{Handler: w.issuer}
		var running sync.WaitGroup
		running.Go(func() { server.Serve(network) })
		spec.Name, spec.Issuer, spec.Audiences = "idp", w.issuer.URL, []string{"other", oauthtest.Audience}
		if spec.UserClaim == "" {
			spec.UserClaim = "sub"
		}
		w.Provider = oauth.New(spec, oauth.Network{Dial: network.dial}, auth.NewQueue(), zerolog.New(w.log))
		ctx, stop := context.WithCancel(t.Context())
		running.Go(func() { w.Run(ctx) })
		synctest.Wait()
		f(t, w)
		stop()
		server.Close()
		running.Wait()
	})
}

var somewhere = netip.MustParseAddr("10.0.0.7")

// login returns the user of a token, or why it has none.
func (w *world) login(token string) string {
	id, err := w.Verify(context.Background(), somewhere, token)
	if err != nil {
		return err.Error()
	}
	return id.User
}

// want checks what comes of a token, which begins with text.
func (w *world) want(t *testing.T, what, token, text string) {
	t.Helper()
	for range 2 { // the second time from memory
		if got := w.login(token); !strings.HasPrefix(got, text) || text == "" {
			t.Errorf("%s: got %q, want %q", what, got, text)
		}
	}
}

// A token is looked at in every respect.
func TestTokens(t *testing.T) {
	in(t, oauth.Spec{ClockSkew: time.Minute}, false, func(t *testing.T, w *world) {
		now := time.Now()
		type claims = map[string]any
		good := w.issuer.Token("ada", nil)
		w.want(t, "a good one", good, "ada")
		w.want(t, "one for several", w.issuer.Token("ada", claims{"aud": []string{"x", oauthtest.Audience}}), "ada")
		w.want(t, "one for somebody else", w.issuer.Token("ada", claims{"aud": "mail"}), `the token is for the audience "mail", which the oauthProvider does not allow`)
		w.want(t, "one for nobody", w.issuer.Token("ada", claims{"aud": nil}), `the token is for the audience ""`)
		w.want(t, "one of another issuer", w.issuer.Token("ada", claims{"iss": "http://evil"}), `the issuer of the token must be "http://idp", but is "http://evil"`)
		w.want(t, "an old one", w.issuer.Token("ada", claims{"exp": now.Add(-time.Minute).Unix()}), "the token has expired")
		w.want(t, "one of a slow clock", w.issuer.Token("ada", claims{"exp": now.Add(-59 * time.Second).Unix()}), "ada")
		w.want(t, "an early one", w.issuer.Token("ada", claims{"nbf": now.Add(61 * time.Second).Unix()}), "the token is not valid yet")
		w.want(t, "one of a fast clock", w.issuer.Token("ada", claims{"nbf": now.Add(60 * time.Second).Unix()}), "ada")
		w.want(t, "one for ever", w.issuer.Token("ada", claims{"exp": nil}), "the token has no expiry time")
		w.want(t, "one without a user", w.issuer.Token("", nil), "the token has no user name")
		w.want(t, "one whose user is a number", w.issuer.Token("", claims{"sub": 7}), "the token has no user name")
		w.want(t, "a password", "secret", "the token is not a JWT")
		w.want(t, "a long one", w.issuer.Token("ada", claims{"x": strings.Repeat("x", 40000)}), "the token is longer than")
		// Another user, with the signature of ada's token.
		forged := strings.Split(w.issuer.Token("eve", nil), ".")
		w.want(t, "a forged one", forged[0]+"."+forged[1]+good[strings.LastIndex(good, "."):], "the signature of the token is wrong")
		time.Sleep(time.Hour)
		w.want(t, "the good one, within the skew", good, "ada")
		time.Sleep(time.Minute)
		w.want(t, "the good one, later", good, "the token has expired")
	})
}

// Tokens that everybody can make are refused, whatever their header says.
func TestWeakAlgorithms(t *testing.T) {
	in(t, oauth.Spec{}, false, func(t *testing.T, w *world) {
		body := strings.Split(w.issuer.Token("ada", nil), ".")[1]
		for alg, header := range map[string]string{
			"none":  "eyJhbGciOiJub25lIn0",
			"HS256": "eyJhbGciOiJIUzI1NiIsImtpZCI6ImtleS0xIn0",
		} {
			w.want(t, alg, header+"."+body+".", fmt.Sprintf("the token is signed with the algorithm %q, which the oauthProvider does not allow", alg))
		}
	})
	in(t, oauth.Spec{Algorithms: []string{"RS256"}}, false, func(t *testing.T, w *world) {
		w.want(t, "one that the configuration leaves out", w.issuer.Token("ada", nil), `the token is signed with the algorithm "ES256", which the oauthProvider does not allow`)
	})
}

// The claims for users and groups are where the configuration says.
func TestClaims(t *testing.T) {
	for _, test := range []struct {
		user, groups string
		claims       map[string]any
		want         []string // the user, and then the groups
	}{
		{"email", "groups", map[string]any{"email": "ada@x", "groups": []string{"a", "b"}}, []string{"ada@x", "a", "b"}},
		{"sub", "realm_access.roles", map[string]any{"realm_access": map[string]any{"roles": []any{"a", 7, "b"}}}, []string{"sub", "a", "b"}},
		{"sub", "https://x.com/groups", map[string]any{"https://x.com/groups": []string{"a"}}, []string{"sub", "a"}},
		{"sub", "resource.my.app.roles", map[string]any{"resource": map[string]any{"my.app": map[string]any{"roles": "a b"}}}, []string{"sub", "a b"}},
		{"sub", "groups.x", map[string]any{"groups": []string{"a"}}, []string{"sub"}},
		{"sub", "", map[string]any{"": []string{"a"}, "groups": []string{"a"}}, []string{"sub"}},
	} {
		in(t, oauth.Spec{UserClaim: test.user, GroupsClaim: test.groups}, false, func(t *testing.T, w *world) {
			id, err := w.Verify(t.Context(), somewhere, w.issuer.Token("sub", test.claims))
			if diff := cmp.Diff(test.want, append([]string{id.User}, id.Groups...)); diff != "" || err != nil {
				t.Errorf("%s, %s: %v %s", test.user, test.groups, err, diff)
			}
		})
	}
}

// A key that is new is fetched for the first token that is signed with it. What was remembered
// by the old key is forgotten.
func TestRotation(t *testing.T) {
	in(t, oauth.Spec{}, false, func(t *testing.T, w *world) {
		old := w.issuer.Token("ada", nil)
		w.want(t, "before", old, "ada")
		time.Sleep(time.Minute)
		w.issuer.Rotate()
		w.want(t, "the old key is still known", old, "ada")
		w.want(t, "the new key", w.issuer.Token("ada", nil), "ada")
		if n := w.issuer.Fetches(); n != 2 {
			t.Errorf("%d fetches", n)
		}
		w.want(t, "the old key has gone", old, `the token is signed with the key "key-1", which the identity provider does not have`)
	})
}

// A withdrawn key counts until the next regular fetch.
func TestKeysAreFetchedAgain(t *testing.T) {
	in(t, oauth.Spec{}, false, func(t *testing.T, w *world) {
		old := w.issuer.Token("ada", nil)
		w.issuer.Rotate()
		time.Sleep(14 * time.Minute)
		w.want(t, "before", old, "ada")
		time.Sleep(2 * time.Minute)
		w.want(t, "after", old, "the token is signed with the key")
	})
}

// A thousand logins with keys that nobody has cost the provider no more than one.
func TestUnknownKeysAreBounded(t *testing.T) {
	in(t, oauth.Spec{}, false, func(t *testing.T, w *world) {
		other := oauthtest.New(w.issuer.URL)
		for range 5 {
			other.Rotate()
		}
		began := time.Now()
		var logins sync.WaitGroup
		for i := range 1000 {
			token := other.Token(fmt.Sprint("eve", i), nil)
			logins.Go(func() {
				if got := w.login(token); !strings.Contains(got, `the key "key-6"`) {
					t.Errorf("got %q", got)
				}
			})
		}
		logins.Wait()
		if n, took := w.issuer.Fetches(), time.Since(began); n != 2 || took > 3*time.Second {
			t.Errorf("%d fetches in %v", n, took)
		}
	})
}

// While the provider is gone, its keys go on; a token with another one has to wait.
func TestProviderIsLost(t *testing.T) {
	in(t, oauth.Spec{}, false, func(t *testing.T, w *world) {
		token := w.issuer.Token("ada", nil)
		w.issuer.Down(true)
		time.Sleep(20 * time.Minute)
		w.want(t, "a known key", token, "ada")
		w.want(t, "the same with another token", w.issuer.Token("bob", nil), "bob")
		w.issuer.Rotate()
		fresh := w.issuer.Token("ada", nil)
		if _, err := w.Verify(t.Context(), somewhere, fresh); !errors.Is(err, sasl.ErrBusy) || errors.Is(err, auth.ErrBusy) || !strings.Contains(err.Error(), "503") {
			t.Errorf("got %v", err)
		}
		w.issuer.Down(false)
		w.want(t, "the provider is back", fresh, "ada")
		if n := strings.Count(w.log.all(), "cannot fetch new keys from the identity provider"); n != 1 {
			t.Errorf("%d lines about the loss:\n%s", n, w.log.all())
		}
	})
}

// Whoever comes while the keys are fetched waits for that, and no longer.
func TestLoginDuringFetch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		issuer, network := oauthtest.New("http://idp"), &memory{make(chan net.Conn), make(chan struct{})}
		server := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			time.Sleep(100 * time.Millisecond)
			issuer.ServeHTTP(w, r)
		})}
		var running sync.WaitGroup
		running.Go(func() { server.Serve(network) })
		p := oauth.New(oauth.Spec{Issuer: issuer.URL, Audiences: []string{oauthtest.Audience}, UserClaim: "sub"}, oauth.Network{Dial: network.dial}, auth.NewQueue(), zerolog.Nop())
		ctx, stop := context.WithCancel(t.Context())
		running.Go(func() { p.Run(ctx) })
		synctest.Wait()
		began := time.Now()
		if _, err := p.Verify(t.Context(), somewhere, issuer.Token("ada", nil)); err != nil || time.Since(began) != 200*time.Millisecond {
			t.Errorf("%v after %v", err, time.Since(began))
		}
		stop()
		server.Close()
		running.Wait()
	})
}

// A provider that is not there at first is found when it comes, and logins wait for that.
func TestProviderIsNotThereAtStart(t *testing.T) {
	in(t, oauth.Spec{}, true, func(t *testing.T, w *world) {
		token := w.issuer.Token("ada", nil)
		time.Sleep(time.Minute)
		if _, err := w.Verify(t.Context(), somewhere, token); !errors.Is(err, sasl.ErrBusy) {
			t.Errorf("got %v", err)
		}
		if n := strings.Count(w.log.all(), "nobody can log in"); n != 1 {
			t.Errorf("%d lines about the provider:\n%s", n, w.log.all())
		}
		w.issuer.Down(false)
		w.want(t, "now", token, "ada")
		if !strings.Contains(w.log.all(), "fetched the keys of the identity provider") {
			t.Errorf("the log says nothing of that:\n%s", w.log.all())
		}
	})
}
