package e2e

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"sluice/amqp"
	. "sluice/amqp/amqptest"
	"sluice/amqp/encoding"
	"sluice/amqp/frames"
	"sluice/amqp/messaging"
	"sluice/amqp/sasl"
	"sluice/router/control/auth"
	"sluice/router/control/config"
	"sluice/tests/harness/bubble"
)

const serviceAddress = "service:5671"

// delegating returns a router where a service decides about logins.
func delegating(t *testing.T, o bubble.Options) *bubble.Router {
	o.AuthServices = append(o.AuthServices, config.AuthService{Name: "s", Host: "service", Port: "5671", AllowInsecure: true, Realm: "realm", UseGroups: true})
	o.Listener.SASLPlugin, o.Listener.AuthenticatePeer = "s", true
	return bubble.New(t, o)
}

// offering plays the service for one connection of the router, up to its mechanisms.
func offering(connection func() *Peer, mechanisms ...amqp.Symbol) *Peer {
	s := connection()
	s.WantHeader("", frames.ProtoSASL)
	s.Write(Header(frames.ProtoSASL), SASL(&frames.SASLMechanisms{Mechanisms: mechanisms}))
	return s
}

// greeted returns a client that has been offered PLAIN, and the service that has its login.
func greeted(r *bubble.Router, from string) (client, service *Peer) {
	asked := r.Await(serviceAddress)
	client = r.DialFrom(from)
	client.Write(Header(frames.ProtoSASL))
	client.WantHeader("", frames.ProtoSASL)
	s := offering(asked, "PLAIN")
	client.Want("", "sasl-mechanisms ~PLAIN")
	s.WantEnd("it was asked for its mechanisms alone")
	return client, passOn(r, client)
}

// passOn has a client log in that has been offered PLAIN, and returns the service.
func passOn(r *bubble.Router, client *Peer) (service *Peer) {
	asked := r.Await(serviceAddress)
	client.Write(SASL(&frames.SASLInit{Mechanism: "PLAIN", InitialResponse: []byte("\x00alice\x00secret")}))
	service = offering(asked, "PLAIN")
	var init frames.SASLInit
	service.Want("", "sasl-init").Decode(&init)
	if init.Mechanism != "PLAIN" || string(init.InitialResponse) != "\x00alice\x00secret" || init.Hostname != "realm" {
		r.T.Errorf("%+v", init)
	}
	return service
}

// admit has the service let a client in, with these properties.
func admit(t *testing.T, client, service *Peer, properties encoding.Map) {
	t.Helper()
	service.Write(SASL(&frames.SASLOutcome{Code: frames.SASLCodeOK}))
	service.WantHeader("", frames.ProtoAMQP)
	client.WantIdle("the service has not said who it is")
	open := Open("service")
	var err error
	if open.Properties, err = encoding.AppendAny(nil, properties); err != nil {
		t.Fatal(err)
	}
	service.Write(Header(frames.ProtoAMQP), open)
	service.Want("", "open ~ADDRESS-AUTHZ ~hostname=\"service\"")
	service.Want("", "close")
	service.WantEnd("")
	client.Want("", "sasl-outcome ~code=0")
	client.Connect("client")
}

// identity is what services say of a user.
func identity(name string) encoding.Map {
	return encoding.Map{{Key: amqp.Symbol("authenticated-identity"), Value: encoding.Map{{Key: "sub", Value: name}, {Key: "preferred_username", Value: "other"}}}}
}

// authz are addresses with what a user may do there, as pairs.
func authz(pairs ...string) encoding.MapEntry {
	m := encoding.Map{}
	for i := 0; i < len(pairs); i += 2 {
		var may []any
		for _, word := range strings.Fields(pairs[i+1]) {
			may = append(may, word)
		}
		m = append(m, encoding.MapEntry{Key: pairs[i], Value: encoding.Array{Constructor: 0xa1, Elements: may, Count: len(may)}})
	}
	return encoding.MapEntry{Key: amqp.Symbol("address-authz"), Value: m}
}

// A client logs in at the service, which says who it is.
func TestAuthService_Login(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := delegating(t, bubble.Options{})
		client, service := greeted(r, "10.0.0.1")
		admit(t, client, service, identity("alice@realm"))
		if user := r.Inside().All()[0].Handler.User; user != "alice@realm" {
			t.Errorf("the user is %q", user)
		}
		// The mechanisms are known now.
		second := r.Dial()
		second.Write(Header(frames.ProtoSASL))
		second.WantHeader("", frames.ProtoSASL)
		second.Want("", "sasl-mechanisms ~PLAIN")
		admit(t, second, passOn(r, second), nil)
		// After a while they may be others.
		time.Sleep(time.Minute)
		asked := r.Await(serviceAddress)
		third := r.Dial()
		third.Write(Header(frames.ProtoSASL))
		third.WantHeader("", frames.ProtoSASL)
		offering(asked, "XOAUTH2").WantEnd("")
		third.Want("", "sasl-mechanisms ~XOAUTH2")
	})
}

// A client that the service refuses hears so.
func TestAuthService_Refusal(t *testing.T) {
	for code, want := range map[uint8]uint8{frames.SASLCodeAuth: frames.SASLCodeAuth, frames.SASLCodeSys: frames.SASLCodeSysTemp, frames.SASLCodeSysTemp: frames.SASLCodeSysTemp} {
		synctest.Test(t, func(t *testing.T) {
			client, service := greeted(delegating(t, bubble.Options{}), "10.0.0.1")
			service.Write(SASL(&frames.SASLOutcome{Code: code}))
			client.Want("", fmt.Sprintf("sasl-outcome ~code=%d", want))
			client.WantEnd("")
			service.WantEnd("")
		})
	}
}

// Each message of an exchange with several goes through, and so does the proof of the server in the
// outcome.
func TestAuthService_Scram(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := delegating(t, bubble.Options{})
		const mechanism = "SCRAM-SHA-256"
		keys, err := sasl.MakeScramKeys(mechanism, "secret", "salt", 4096)
		if err != nil {
			t.Fatal(err)
		}
		proof := &sasl.Scram{Mechanism: mechanism, Lookup: func(string) sasl.ScramLogin {
			return sasl.ScramLogin{Salt: keys.Salt, Iterations: keys.Iterations, Verify: func(_ context.Context, _ []byte, prove func(sasl.ScramKeys) bool) (string, bool, error) {
				return "alice", prove(keys), nil
			}}
		}}
		asked := r.Await(serviceAddress)
		client := r.Dial()
		client.Write(Header(frames.ProtoSASL))
		client.WantHeader("", frames.ProtoSASL)
		offering(asked, mechanism, "EXTERNAL", "SCRAM-SHA-256-PLUS", "ANONYMOUS")
		var offered frames.SASLMechanisms
		client.Want("", "sasl-mechanisms").Decode(&offered)
		if len(offered.Mechanisms) != 1 {
			t.Errorf("%v: with others the service does not see the client", offered.Mechanisms)
		}
		c, s := sasl.NewClient(sasl.Credentials{User: "alice", Password: "secret"}), sasl.NewServer(proof)
		init, err := c.HandleMechanisms(&offered)
		if err != nil {
			t.Fatal(err)
		}
		asked = r.Await(serviceAddress)
		client.Write(SASL(init))
		service := offering(asked, mechanism)
		var f frames.SASLInit
		service.Want("", "sasl-init").Decode(&f)
		for reply := s.HandleInit(&f); ; {
			for reply.Pending != nil {
				reply = s.Resume(reply.Pending(t.Context()))
			}
			if reply.Outcome != nil {
				break
			}
			service.Write(SASL(reply.Challenge))
			var challenge frames.SASLChallenge
			client.Want("", "sasl-challenge").Decode(&challenge)
			response, err := c.HandleChallenge(&challenge)
			if err != nil {
				t.Fatal(err)
			}
			client.Write(SASL(response))
			var f frames.SASLResponse
			service.Want("", "sasl-response").Decode(&f)
			reply = s.HandleResponse(&f)
		}
		admit(t, client, service, identity("alice"))
	})
}

// A service that is not there, or says nothing, is a reason to try again, and nobody else waits for it.
func TestAuthService_Absence(t *testing.T) {
	for _, there := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			r := delegating(t, bubble.Options{Listener: config.Listener{SASLMechanisms: []string{"PLAIN"}}})
			if there {
				r.Await(serviceAddress)
			}
			client, began := r.Dial(), time.Now()
			client.Write(Header(frames.ProtoSASL))
			client.WantHeader("", frames.ProtoSASL)
			client.WantIdle("the service is asked")
			r.Broker("another").Goodbye()
			time.Sleep(6 * time.Second)
			if there {
				r.Await(serviceAddress)
			}
			client.Want("what the listener allows", "sasl-mechanisms ~PLAIN")
			client.Write(SASL(&frames.SASLInit{Mechanism: "PLAIN", InitialResponse: []byte("\x00alice\x00secret")}))
			if there {
				client.WantIdle("the service is asked")
				time.Sleep(6 * time.Second)
			}
			client.Want("", "sasl-outcome ~code=4")
			client.WantEnd("")
			if took := time.Since(began); took >= 15*time.Second {
				t.Errorf("it took %v", took)
			}
		})
	}
}

// A service may start after the router, and a client before it.
func TestAuthService_LateStart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := delegating(t, bubble.Options{})
		client := r.Dial()
		client.Write(Header(frames.ProtoSASL))
		client.WantHeader("", frames.ProtoSASL)
		time.Sleep(3 * time.Second)
		asked := r.Await(serviceAddress)
		time.Sleep(time.Second)
		offering(asked, "PLAIN")
		client.Want("", "sasl-mechanisms ~PLAIN")
		admit(t, client, passOn(r, client), nil)
	})
}

// A client that goes takes its connection to the service with it.
func TestAuthService_ClientGoes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		client, service := greeted(delegating(t, bubble.Options{}), "10.0.0.1")
		client.Drop()
		service.WantEnd("nobody wants to know")
	})
}

// The service says which addresses the user has. A vhost's names do not count beside them, and its patterns do.
func TestAuthService_Addresses(t *testing.T) {
	for name, test := range map[string]struct {
		vhosts  []config.Vhost
		addrs   encoding.MapEntry
		send    string // addresses that may be sent to
		receive string
	}{
		"no vhosts":     {nil, authz("foo", "send recv", "out", "send", "news*", "recv", "tmp-${user}", "recv"), "foo out", "foo news.x tmp-alice"},
		"none":          {nil, authz(), "", ""},
		"all":           {nil, authz("*", "send recv"), "foo out news.x own tmp-alice tmp-bob", "foo out news.x own tmp-alice tmp-bob"},
		"not a map":     {nil, encoding.MapEntry{Key: amqp.Symbol("address-authz"), Value: "foo"}, "", ""},
		"vhost's names": {everybody(func(g *config.Group) { g.Sources, g.Targets = []string{"own"}, []string{"*"} }), authz("foo", "send recv"), "foo", "foo"},
		"vhost's patterns": {everybody(func(g *config.Group) {
			g.Sources, g.Targets, g.TargetPatterns = []string{"own"}, []string{"own"}, true
		}), authz("foo", "send recv"), "own", "foo"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := delegating(t, bubble.Options{Vhosts: test.vhosts})
				client, service := greeted(r, "10.0.0.1")
				admit(t, client, service, append(identity("alice"), test.addrs))
				handle := uint32(0)
				try := func(a *frames.Attach) bool {
					client.Write(a)
					client.Want("", "attach")
					defer func() { handle++ }()
					for _, f := range client.All("detach") {
						if !strings.Contains(f.Text, "amqp:unauthorized-access") {
							t.Error(f.Text)
						}
						client.Write(Detach(handle, true))
						return false
					}
					return true
				}
				for _, address := range []string{"foo", "out", "news.x", "own", "tmp-alice", "tmp-bob"} {
					wanted := func(list string) bool { return slices.Contains(strings.Fields(list), address) }
					if got := try(Sending("send to "+address, handle, address)); got != wanted(test.send) {
						t.Errorf("send to %s: %v", address, got)
					}
					if got := try(Receiving("receive from "+address, handle, address)); got != wanted(test.receive) {
						t.Errorf("receive from %s: %v", address, got)
					}
				}
				dynamic := Receiving("dynamic", handle, "")
				dynamic.Source.Dynamic = true
				if !try(dynamic) {
					t.Error("a dynamic source is refused")
				}
				if !try(Sending("anonymous", handle, "")) {
					t.Error("an anonymous link is refused")
				}
			})
		})
	}
}

// Messages on an anonymous link may go where a link might.
func TestAuthService_AnonymousLink(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := delegating(t, bubble.Options{})
		client, service := greeted(r, "10.0.0.1")
		admit(t, client, service, append(identity("alice"), authz("foo", "send recv", "bar", "recv")))
		client.Attach(Receiving("in", 0, "foo"))
		client.Attach(Receiving("bar", 1, "bar"))
		client.Attach(Sending("anonymous", 2, ""))
		client.Write(Flow(0, 0, 10), Flow(1, 0, 10))
		client.WantAnything()
		for i, to := range []string{"bar", "foo"} {
			client.Write(With(Transfer(2, uint32(i)), encoded(t, &messaging.Message{Properties: &messaging.Properties{To: to}, Body: "m"})))
			if to == "bar" {
				client.Until("it may not be sent to", "disposition first=0 settled ~state=rejected ~unauthorized-access")
				client.WantAnything()
			}
		}
		client.Until("", "transfer handle=0")
	})
}

// Link routes lead only those to a broker who may have the address.
func TestAuthService_LinkRoute(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := delegating(t, bubble.Options{LinkRoutes: []config.LinkRoute{{Prefix: "queues", Direction: "in", ContainerID: "broker"}}})
		broker := r.Broker("broker")
		client, service := greeted(r, "10.0.0.1")
		admit(t, client, service, append(identity("alice"), authz("queues.a", "send")))
		client.Write(Sending("b", 0, "queues.b"))
		client.Want("", "attach")
		client.Want("", "detach closed ~condition=amqp:unauthorized-access")
		broker.WantIdle("it hears nothing of it")
		client.Write(Detach(0, true), Sending("a", 1, "queues.a"))
		broker.Until("", "attach ~queues.a")
	})
}

// A group that the service names is that of the vhost, unless that lists the user elsewhere.
func TestAuthService_Groups(t *testing.T) {
	for user, want := range map[string]string{"alice": "team", "carol": "named", "dave": "all"} {
		synctest.Test(t, func(t *testing.T) {
			vhosts := everybody(func(g *config.Group) {})
			for _, name := range []string{"team", "named"} {
				g := vhosts[0].Groups[0]
				if g.Name, g.Users = name, nil; name == "named" {
					g.Users = []string{"carol"}
				}
				vhosts[0].Groups = append(vhosts[0].Groups, g)
			}
			r := delegating(t, bubble.Options{Vhosts: vhosts})
			client, service := greeted(r, "10.0.0.1")
			groups := []any{"unknown", "team"}
			if user == "dave" {
				groups = []any{"$default"}
			}
			admit(t, client, service, append(identity(user), encoding.MapEntry{Key: amqp.Symbol("groups"), Value: groups}))
			if by := r.Inside().All()[0].Handler.Rights.By; !strings.Contains(by, `"`+want+`"`) {
				t.Errorf("%s has the rights of %s", user, by)
			}
		})
	}
}

// A sluice router with a users file can be the service.
func TestAuthService_Sluice(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		users := filepath.Join(t.TempDir(), "users")
		if err := auth.EditUsers(users, true, func(f *auth.UsersFile) error { return f.Set("alice", "secret") }); err != nil {
			t.Fatal(err)
		}
		m := bubble.NewMesh(t, bubble.Options{Listener: config.Listener{SASLUsersFile: users, AuthenticatePeer: true}}, "auth")
		r := m.Add(bubble.Options{
			AuthServices: []config.AuthService{{Name: "s", Host: "auth", Port: "normal", AllowInsecure: true}}, Listener: config.Listener{SASLPlugin: "s", AuthenticatePeer: true},
		}, "router")
		for _, password := range []string{"secret", "wrong"} {
			for _, mechanism := range []string{"PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512"} {
				c := sasl.NewClient(sasl.Credentials{User: "alice", Password: password, Allowed: []string{mechanism}})
				p := r.Dial()
				p.Write(Header(frames.ProtoSASL))
				p.WantHeader("", frames.ProtoSASL)
				var offered frames.SASLMechanisms
				p.Want("", "sasl-mechanisms").Decode(&offered)
				init, err := c.HandleMechanisms(&offered)
				if err != nil {
					t.Fatal(err)
				}
				p.Write(SASL(init))
				f := p.Want("", "")
				for strings.Contains(f.Text, "sasl-challenge") {
					var challenge frames.SASLChallenge
					f.Decode(&challenge)
					response, err := c.HandleChallenge(&challenge)
					if err != nil {
						t.Fatal(err)
					}
					p.Write(SASL(response))
					f = p.Want("", "")
				}
				var outcome frames.SASLOutcome
				f.Decode(&outcome)
				if err := c.HandleOutcome(&outcome); (err == nil) != (password == "secret") {
					t.Errorf("%s with %s: %v", mechanism, password, err)
				}
				if outcome.Code != frames.SASLCodeOK {
					continue
				}
				p.Connect("client")
				if user := r.Inside().All()[0].Handler.User; user != "alice" {
					t.Errorf("the user is %q", user)
				}
				p.Goodbye()
				p.Drop()
			}
		}
	})
}
