package e2e

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"sluice/amqp/amqptest"
	"sluice/amqp/frames"
	"sluice/router/control/config"
	"sluice/router/control/oauth/oauthtest"
	"sluice/tests/harness/bubble"
)

// readersAndPublic lets the group "readers" receive from "orders", and everybody else from "public".
func readersAndPublic() []config.Vhost {
	vhosts := everybody(func(g *config.Group) { g.Sources = []string{"public"} })
	readers := vhosts[0].Groups[0]
	readers.Name, readers.Users, readers.Sources = "readers", nil, []string{"orders"}
	vhosts[0].Groups = append(vhosts[0].Groups, readers)
	return vhosts
}

// attachCBS uses handles 0 and 1. Its result puts a token and checks the status code.
func attachCBS(t *testing.T, p *amqptest.Peer) func(token, code string) {
	p.Attach(amqptest.Sending("requests", 0, "$cbs"))
	p.Want("", "flow handle=0")
	p.Attach(amqptest.Receiving("replies", 1, "$cbs"))
	p.Write(amqptest.Flow(1, 0, 10))
	id := uint32(0)
	return func(token, code string) {
		t.Helper()
		put(t, p, id, "replies", putToken, token)
		if got := result(t, p, id); !strings.HasPrefix(got, code) {
			t.Fatalf("got %s, want %s", got, code)
		}
		p.WantAnything()
		id++
	}
}

func dialAnonymous(r *bubble.Router) *amqptest.Peer {
	p := r.Dial()
	authenticate(p, "ANONYMOUS", "", true, true, true)
	return p
}

func TestOAuth_GroupsEndWithTheirToken(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, issuer := issued(t, bubble.Options{Vhosts: readersAndPublic()})
		p := logIn(r, issuer.Token("ada", nil))
		attachCBS(t, p)(issuer.Token("ada", map[string]any{"groups": "readers", "exp": time.Now().Unix() + 3}), "202")
		p.Attach(amqptest.Receiving("orders", 2, "orders"))
		p.WantIdle("the short token allows it")
		time.Sleep(5 * time.Second)
		p.Want("", "detach handle=2 ~unauthorized-access")
		p.Attach(amqptest.Receiving("public", 3, "public"))
		p.WantIdle("the first token is still valid")
		time.Sleep(time.Hour)
		p.Until("", "close ~expired")
	})
}

func TestOAuth_AnonymousThenPutToken(t *testing.T) {
	for _, required := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			issuer := oauthtest.New(bubble.IssuerURL)
			o := bubble.Options{Issuer: issuer, Vhosts: readersAndPublic()}
			o.Listener.AuthenticatePeer, o.Listener.SASLMechanisms = required, []string{"ANONYMOUS"}
			r := bubble.New(t, o)
			p := dialAnonymous(r).Connect("c")
			putToken := attachCBS(t, p)
			putToken(issuer.Token("ada", map[string]any{"aud": "other"}), "401")
			wantRefusals(t, r, `1 login "": oauthProvider`)
			p.Write(amqptest.Receiving("early", 2, "orders"))
			p.Until("", "detach handle=2 ~unauthorized-access")
			putToken(issuer.Token("ada", map[string]any{"groups": "readers"}), "202")
			putToken(issuer.Token("eve", nil), "401")
			p.Attach(amqptest.Receiving("orders", 3, "orders"))
			time.Sleep(time.Minute)
			p.WantIdle("the token has logged the client in")
			if user := r.Inside().All()[0].Handler.UserName(); user != "ada" {
				t.Errorf("the user is %s", user)
			}
			time.Sleep(time.Hour)
			p.Until("", "close ~expired")
		})
	}
}

func TestOAuth_NothingBeforeTheToken(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, _ := issued(t, bubble.Options{Listener: config.Listener{SASLMechanisms: []string{"ANONYMOUS"}}})
		p := dialAnonymous(r).Connect("c")
		for _, a := range []*frames.Attach{amqptest.Sending("a", 0, ""), amqptest.Sending("m", 1, "$management"), amqptest.Receiving("q", 2, "q")} {
			p.Write(a)
			p.Until("", "detach ~unauthorized-access ~$cbs")
		}
		time.Sleep(time.Minute)
		p.Until("no token came", "close ~unauthorized-access ~$cbs")
	})
}

func TestOAuth_PolicyDecidesAtPutToken(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, issuer := issued(t, bubble.Options{
			Listener: config.Listener{SASLMechanisms: []string{"ANONYMOUS"}},
			Vhosts:   everybody(func(g *config.Group) { g.Users = []string{"ada"} }),
		})
		attachCBS(t, dialAnonymous(r).Connect("ada"))(issuer.Token("ada", nil), "202")
		p := dialAnonymous(r).Connect("eve")
		attachCBS(t, p)
		put(t, p, 0, "replies", putToken, issuer.Token("eve", nil))
		p.Until("", "close ~policy")
	})
}

func TestOAuth_LargeToken(t *testing.T) {
	for mechanism, response := range bearer {
		synctest.Test(t, func(t *testing.T) {
			r, issuer := issued(t, bubble.Options{})
			p := r.Dial()
			authenticate(p, mechanism, response(issuer.Token("ada", map[string]any{"groups": strings.Repeat("g", 24000)})), true, true, true)
			p.Connect("c")
		})
	}
}

func TestOAuth_NoDelegatedLoginWithoutAToken(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, _ := issued(t, bubble.Options{Listener: config.Listener{SASLMechanisms: []string{"ANONYMOUS"}}})
		p, open := dialAnonymous(r), amqptest.Open("asking-router")
		open.DesiredCapabilities = append(open.DesiredCapabilities, "ADDRESS-AUTHZ")
		p.Write(amqptest.Header(frames.ProtoAMQP))
		p.WantHeader("", frames.ProtoAMQP)
		p.Write(open)
		p.WantEnd("an open would approve the login")
	})
}
