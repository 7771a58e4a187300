package e2e

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"sluice/amqp"
	. "sluice/amqp/amqptest"
	"sluice/amqp/encoding"
	"sluice/amqp/frames"
	"sluice/amqp/messaging"
	"sluice/router/control/config"
	"sluice/router/control/oauth/oauthtest"
	"sluice/tests/harness/bubble"
	"sluice/tests/harness/slow"
)

// issued returns a router whose clients log in with tokens of the issuer.
func issued(t *testing.T, o bubble.Options) (*bubble.Router, *oauthtest.Issuer) {
	o.Issuer, o.Listener.AuthenticatePeer = oauthtest.New(bubble.IssuerURL), true
	return bubble.New(t, o), o.Issuer
}

// bearer is the response of a client with a token, for each mechanism that takes one.
var bearer = map[string]func(token string) string{
	"OAUTHBEARER": func(token string) string { return "n,,\x01auth=Bearer " + token + "\x01\x01" },
	"XOAUTH2":     func(token string) string { return "user=whoever\x01auth=Bearer " + token + "\x01\x01" },
	"PLAIN":       func(token string) string { return "\x00whoever\x00" + token },
}

// Whoever has a token is the user that it names, whatever else he says.
func TestOAuth_Login(t *testing.T) {
	for mechanism, response := range bearer {
		for _, initial := range []bool{true, false} {
			synctest.Test(t, func(t *testing.T) {
				r, issuer := issued(t, bubble.Options{})
				p := r.Dial()
				authenticate(p, mechanism, response(issuer.Token("ada", nil)), initial, true, true)
				p.Connect("c")
				if h := r.Inside().All()[0].Handler; h.User != "ada" || h.Mechanism != mechanism {
					t.Errorf("user %q, mechanism %q", h.User, h.Mechanism)
				}
			})
		}
	}
}

// A token that is not right is refused. The client hears why in a challenge, where the mechanism
// has one.
func TestOAuth_Refused(t *testing.T) {
	for mechanism, response := range bearer {
		synctest.Test(t, func(t *testing.T) {
			r, issuer := issued(t, bubble.Options{})
			p := r.Dial()
			p.Write(Header(frames.ProtoSASL))
			p.WantHeader("", frames.ProtoSASL)
			p.Want("", "sasl-mechanisms")
			p.Write(SASL(&frames.SASLInit{Mechanism: amqp.Symbol(mechanism), InitialResponse: []byte(response(issuer.Token("ada", map[string]any{"aud": "mail"})))}))
			if mechanism == "OAUTHBEARER" {
				var why frames.SASLChallenge
				p.Want("RFC 7628 §3.2.2", "sasl-challenge").Decode(&why)
				if text := string(why.Challenge); !strings.HasPrefix(text, `{"status":`) || !strings.Contains(text, `"http://idp/.well-known/openid-configuration"`) {
					t.Errorf("%s: the challenge is %s", mechanism, text)
				}
				p.Write(SASL(&frames.SASLResponse{Response: []byte{1}}))
			}
			p.Want("", "sasl-outcome code=1")
			p.WantEnd("")
		})
	}
}

// A group of a vhost holds for those whom the provider has put into a group of that name.
func TestOAuth_Groups(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		vhosts := everybody(func(g *config.Group) { g.Sources = []string{"public"} })
		readers := vhosts[0].Groups[0]
		readers.Name, readers.Users, readers.Sources = "readers", nil, []string{"orders"}
		vhosts[0].Groups = append(vhosts[0].Groups, readers)
		r, issuer := issued(t, bubble.Options{Vhosts: vhosts})
		for address, groups := range map[string][]string{"orders": {"staff", "readers"}, "public": {"staff"}} {
			p := r.Dial()
			authenticate(p, "XOAUTH2", bearer["XOAUTH2"](issuer.Token("ada", map[string]any{"groups": groups})), true, true, true)
			p.Connect("c")
			p.Attach(Receiving("r", 0, address))
			p.WantIdle("the group may receive from " + address)
		}
	})
}

// logIn returns a peer that has logged in with a token.
func logIn(r *bubble.Router, token string) *Peer {
	r.T.Helper()
	p := r.Dial()
	authenticate(p, "OAUTHBEARER", bearer["OAUTHBEARER"](token), true, true, true)
	return p.Connect("c")
}

// The connection ends with its token, and says so.
func TestOAuth_Expiry(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, issuer := issued(t, bubble.Options{})
		p := logIn(r, issuer.Token("ada", nil))
		time.Sleep(time.Hour)
		p.WantIdle("the clocks may differ by a second")
		time.Sleep(time.Second)
		p.Want("", "close ~condition=amqp:unauthorized-access ~expired")
		p.Write(&frames.Close{})
		p.WantEnd("")
	})
}

// put sends a token to $cbs on handle 0.
func put(t *testing.T, p *Peer, id uint32, replyTo string, properties encoding.Map, token any) {
	t.Helper()
	p.Write(With(Transfer(0, id), encoded(t, &messaging.Message{
		Properties: &messaging.Properties{MessageID: uint64(id), ReplyTo: replyTo}, ApplicationProperties: properties, Body: token,
	})))
}

var putToken = encoding.Map{{Key: "operation", Value: "put-token"}, {Key: "type", Value: "jwt"}, {Key: "name", Value: "amqp://router/q"}}

// result reads a reply: the code, and the text.
func result(t *testing.T, p *Peer, id uint32) string {
	t.Helper()
	_, payload, _ := p.Message("the reply")
	m, err := messaging.DecodeMessage(payload)
	if err != nil {
		t.Fatal(err)
	}
	if m.Properties.CorrelationID != uint64(id) {
		t.Errorf("the reply is to %v, not to %d", m.Properties.CorrelationID, id)
	}
	code, _ := m.ApplicationProperties.Get("status-code")
	text, _ := m.ApplicationProperties.Get("status-description")
	return fmt.Sprint(code, " ", text)
}

// A client renews its token at $cbs, wherever it waits for the reply. A token that is refused
// changes nothing.
func TestOAuth_Renew(t *testing.T) {
	slow.UnderRace(t)
	for _, replies := range []string{"$cbs", "", "edge"} {
		synctest.Test(t, func(t *testing.T) {
			r, issuer := issued(t, bubble.Options{})
			if replies == "edge" {
				r, replies = bubble.NewEdge(t, bubble.Options{Issuer: issuer}, "E"), ""
			}
			p := logIn(r, issuer.Token("ada", nil))
			p.Attach(Sending("requests", 0, "$cbs"))
			p.Want("", "flow handle=0 link-credit=1")
			in := Receiving("replies", 1, replies)
			in.Source.Dynamic = replies == ""
			to := p.Attach(in).Source.Address
			if replies != "" {
				to = "replies"
			}
			p.Write(Flow(1, 0, 10))
			time.Sleep(50 * time.Minute)
			id := uint32(0)
			for _, c := range []struct {
				properties encoding.Map
				token      any
				want       string
			}{
				{putToken, issuer.Token("eve", nil), `401 the token is for another user: "eve"`},
				{putToken, issuer.Token("ada", map[string]any{"aud": "x"}), `401 the token is for the audience "x", which the oauthProvider does not allow`},
				{putToken, 7, "400 the body of the request must be a token"},
				{encoding.Map{{Key: "operation", Value: "put-token"}, {Key: "type", Value: "servicebus.windows.net:sastoken"}}, "x", `400 the application property "type" must be "jwt"`},
				{nil, "x", `400 the application property "operation" must be "put-token"`},
				{putToken, issuer.Token("ada", nil), "202 Accepted"},
			} {
				put(t, p, id, to, c.properties, c.token)
				if got := result(t, p, id); !strings.HasPrefix(got, c.want) {
					t.Errorf("replies at %q: got %s, want %s", replies, got, c.want)
				}
				id++
			}
			p.WantAnything()
			time.Sleep(59 * time.Minute)
			for _, f := range p.All("") {
				if strings.HasPrefix(f.Text, "close") {
					t.Fatal("the connection has ended with its old token")
				}
			}
			time.Sleep(2 * time.Minute)
			p.Until("the new token has expired, too", "close ~unauthorized-access")
		})
	}
}

// With a new token come new groups.
func TestOAuth_RenewedGroups(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		vhosts := everybody(func(g *config.Group) { g.Name, g.Users, g.Sources = "readers", nil, []string{"orders"} })
		r, issuer := issued(t, bubble.Options{Vhosts: vhosts})
		p := logIn(r, issuer.Token("ada", map[string]any{"groups": "readers"}))
		p.Attach(Sending("requests", 0, "$cbs")) // which needs no rule
		p.Want("", "flow handle=0 link-credit=1")
		put(t, p, 0, "", putToken, issuer.Token("ada", nil))
		p.Until("nobody is in a group for ever", "close ~condition=amqp:unauthorized-access ~group")
	})
}

// Links to $cbs do not count for the rights of the client.
func TestOAuth_NodeCountsNoLinks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, issuer := issued(t, bubble.Options{Vhosts: everybody(func(g *config.Group) { g.Targets, g.MaxSenders = []string{"*"}, 1 })})
		p := logIn(r, issuer.Token("ada", nil))
		p.Attach(Sending("requests", 0, "$cbs"))
		p.Want("", "flow handle=0 link-credit=1")
		p.Attach(Sending("first", 1, "q"))
		p.WantIdle("it is the first")
		p.Write(Sending("second", 2, "q"))
		p.Want("", "attach")
		p.Want("", "detach handle=2 ~resource-limit-exceeded")
	})
}

// A client has 64 links to $cbs in each direction, and another one when one has gone.
func TestOAuth_LinksToTheNode(t *testing.T) {
	for _, attach := range []func(string, uint32, string) *frames.Attach{Sending, Receiving} {
		synctest.Test(t, func(t *testing.T) {
			r, issuer := issued(t, bubble.Options{})
			p := logIn(r, issuer.Token("ada", nil))
			for i := range uint32(64) {
				p.Write(attach(fmt.Sprint(i), i, "$cbs"))
			}
			if n := len(p.All("detach")); n != 0 {
				t.Errorf("%d of 64 links are refused", n)
			}
			p.Write(attach("more", 64, "$cbs"))
			p.Want("", "attach")
			p.Want("", "detach handle=64 closed ~condition=amqp:resource-limit-exceeded")
			p.Write(Detach(64, true), Detach(0, true))
			p.WantAnything()
			p.Write(attach("another", 65, "$cbs"))
			if n := len(p.All("detach")); n != 0 {
				t.Error("there is no room for another one")
			}
		})
	}
}

// Where there are no tokens nobody can send to $cbs, and nobody can pretend to be it.
func TestOAuth_NoNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := bubble.New(t, bubble.Options{})
		p := r.Connect("c")
		for handle, a := range []*frames.Attach{Sending("s", 0, "$cbs"), Receiving("r", 1, "$cbs"), Receiving("r2", 2, "amqp:/$cbs")} {
			p.Write(a)
			p.Want("", "attach")
			p.Want("", fmt.Sprintf("detach handle=%d closed ~condition=amqp:not-found ~oauthProvider", handle))
		}
	})
}
