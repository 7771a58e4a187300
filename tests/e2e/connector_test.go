package e2e

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"sluice/amqp"
	. "sluice/amqp/amqptest"
	"sluice/amqp/frames"
	"sluice/amqp/sasl"
	"sluice/amqp/transport"
	"sluice/router/control/auth"
	"sluice/router/control/config"
	"sluice/tests/harness/bubble"
)

// wantInit has a client choose a mechanism among those offered; init is empty where it
// can use none.
func wantInit(p *Peer, offered []amqp.Symbol, init, reply string) {
	p.T.Helper()
	p.WantHeader("a client speaks first", frames.ProtoSASL)
	p.Write(Header(frames.ProtoSASL), SASL(&frames.SASLMechanisms{Mechanisms: offered}))
	if init == "" {
		p.WantEnd("it has nothing to say")
		p.Drop()
		return
	}
	var f frames.SASLInit
	p.Want("only what was offered", "sasl-init mechanism="+init).Decode(&f)
	if string(f.InitialResponse) != reply {
		p.T.Errorf("initial response %q", f.InitialResponse)
	}
}

// A connector logs in with SCRAM where it is offered, and goes on only if the peer has proved
// that it knows the password, too (RFC 5802 §3).
func TestConnectorWithSCRAM(t *testing.T) {
	for _, known := range []bool{true, false} {
		synctest.Test(t, func(t *testing.T) {
			keys, err := sasl.MakeScramKeys("SCRAM-SHA-256", "p", "salt", 4096)
			if err != nil {
				t.Fatal(err)
			}
			s := sasl.NewServer(&sasl.Scram{Mechanism: "SCRAM-SHA-256", Lookup: func(string) sasl.ScramLogin {
				return sasl.ScramLogin{Salt: "salt", Iterations: 4096, Verify: func(_ context.Context, _ []byte, prove func(sasl.ScramKeys) bool) (string, bool, error) {
					return "u", prove(keys), nil
				}}
			}}, &sasl.Anonymous{})
			r := bubble.New(t, bubble.Options{Limits: config.Limits{MaxFrameSize: 4096, MaxSessions: 10}})
			p := r.Accept(config.Connector{Role: config.RoleNormal, SASLUsername: "u", SASLPassword: "p"})
			p.WantHeader("a client speaks first", frames.ProtoSASL)
			p.Write(Header(frames.ProtoSASL), SASL(&frames.SASLMechanisms{Mechanisms: s.Mechanisms()}))
			var init frames.SASLInit
			p.Want("", "sasl-init mechanism=SCRAM-SHA-256").Decode(&init)
			reply := s.HandleInit(&init)
			for first := true; !reply.Done(); first = false {
				if !first && !known {
					p.Write(SASL(&frames.SASLOutcome{Code: frames.SASLCodeOK}))
					p.WantEnd("the peer may be anybody")
					p.Drop()
					if why := r.Connectors()[0].Message; !strings.Contains(why, "the peer did not prove that it knows the password") {
						t.Error(why)
					}
					return
				}
				p.Write(SASL(reply.Challenge))
				var response frames.SASLResponse
				p.Want("", "sasl-response").Decode(&response)
				for reply = s.HandleResponse(&response); reply.Pending != nil; {
					reply = s.Resume(reply.Pending(t.Context()))
				}
			}
			p.Write(SASL(reply.Outcome))
			p.WantHeader("", frames.ProtoAMQP)
			p.Want("", "open")
			p.Write(Header(frames.ProtoAMQP), Open("server"), &frames.Close{})
			p.Want("", "close")
			p.WantEnd("")
			p.Drop()
		})
	}
}

// RabbitMQ takes three seconds to refuse a login. What is missing is said from the beginning, also of auto-links.
func TestWhatAConnectorWaitsFor(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := bubble.New(t, bubble.Options{AutoLinks: []config.AutoLink{
			{Address: "q", Connection: "rabbit"}, {Address: "q", ContainerID: "other"}, {Address: "q", Connection: "listener"},
		}})
		p := r.Accept(config.Connector{Name: "rabbit", Role: config.RoleRouteContainer, SASLUsername: "u", SASLPassword: auth.Secret("wrong")})
		want := func(why string) {
			t.Helper()
			if got := r.Connectors()[0].Message; !strings.Contains(got, why) {
				t.Errorf("connector: %q, want %q", got, why)
			}
			for i, why := range []string{why, `the container "other" is not connected`, `the connector or listener "listener" has no connection`} {
				if got := r.AutoLinks()[i].LastError; !strings.Contains(got, why) {
					t.Errorf("auto-link: %q, want %q", got, why)
				}
			}
		}
		wantInit(p, []amqp.Symbol{"PLAIN"}, "PLAIN", "\x00u\x00wrong")
		want("the peer has not accepted the login yet")
		p.Write(SASL(&frames.SASLOutcome{Code: frames.SASLCodeAuth}))
		p.Drop()
		want("the peer refused the login of user \"u\" with PLAIN: authentication failed")
	})
}

// Each mechanism of a connector without TLS.
func TestSASLMechanismsOfAConnector(t *testing.T) {
	for _, test := range []struct {
		name    string
		user    string
		offered []amqp.Symbol
		init    string // the mechanism chosen; empty for none
		reply   string // the initial response, or why there is none
	}{
		{"anonymous without credentials", "", []amqp.Symbol{"PLAIN", "ANONYMOUS"}, "ANONYMOUS", "anonymous"},
		{"plain in clear text", "u", []amqp.Symbol{"ANONYMOUS", "PLAIN"}, "PLAIN", "\x00u\x00p"},
		{"nothing that is known", "", []amqp.Symbol{"X-MAGIC"}, "", "use: X-MAGIC is not supported"},
		{"nothing offered", "", []amqp.Symbol{}, "", "the peer offers no login mechanism"},
	} {
		t.Run(test.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := bubble.New(t, bubble.Options{Limits: config.Limits{MaxFrameSize: 4096, MaxSessions: 10}})
				c := config.Connector{Role: config.RoleNormal, SASLUsername: test.user}
				if test.user != "" {
					c.SASLPassword = auth.Secret("p")
				}
				p := r.Accept(c)
				wantInit(p, test.offered, test.init, test.reply)
				if test.init == "" {
					if why := r.Connectors()[0].Message; !strings.Contains(why, test.reply) {
						t.Error(why)
					}
					return
				}
				p.Write(SASL(&frames.SASLOutcome{Code: frames.SASLCodeOK}))
				p.WantHeader("", frames.ProtoAMQP)
				p.Want("", `open container-id="router" hostname="peer" max-frame-size=4096 channel-max=9`)
				p.Write(Header(frames.ProtoAMQP), Open("server"))
				p.WantIdle("it is open")
				p.Write(&frames.Close{})
				p.Want("", "close !error")
				p.WantEnd("")
				p.Drop()
				if how := r.Connectors()[0].Message; !strings.HasSuffix(how, "failed: the peer closed the connection") {
					t.Errorf("it has ended in good order, and not: %s", how)
				}
			})
		})
	}
}

// The mechanisms that need TLS.
func TestSASLMechanismsOverTLS(t *testing.T) {
	for _, test := range []struct {
		creds       sasl.Credentials
		offered     []amqp.Symbol
		init, reply string
	}{
		{sasl.Credentials{User: "u", Password: "p", TLS: true}, []amqp.Symbol{"ANONYMOUS", "PLAIN"}, "PLAIN", "\x00u\x00p"},
		{sasl.Credentials{User: "u", Password: "p", TLS: true, External: true}, []amqp.Symbol{"PLAIN", "EXTERNAL"}, "EXTERNAL", ""},
	} {
		t.Run(test.init, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				p, _ := newBare(t, transport.Config{ContainerID: "c", Client: true, SASLClient: sasl.NewClient(test.creds)}, nil)
				wantInit(p, test.offered, test.init, test.reply)
				if test.init == "EXTERNAL" {
					p.Write(SASL(&frames.SASLChallenge{Challenge: []byte{}}))
					p.Want("a server that overlooks an empty response", "sasl-response")
				}
				p.Write(SASL(&frames.SASLOutcome{Code: frames.SASLCodeOK}))
				p.WantHeader("", frames.ProtoAMQP)
				p.Want("", "open")
			})
		})
	}
}

// A server that says no, or speaks something else.
func TestServerRefuses(t *testing.T) {
	mechanisms := SASL(&frames.SASLMechanisms{Mechanisms: []amqp.Symbol{"ANONYMOUS"}})
	for _, test := range []struct {
		name  string
		write []any
		why   string
	}{
		{"outcome auth", []any{Header(frames.ProtoSASL), mechanisms, SASL(&frames.SASLOutcome{Code: frames.SASLCodeAuth})},
			"the peer refused the login with ANONYMOUS: authentication failed"},
		{"another header", []any{Header(frames.ProtoAMQP)}, "the peer does not support SASL, which the router needs to log in; enable SASL there"},
		{"0-9-1", []any{[]byte("AMQP\x00\x00\x09\x01")}, "the peer speaks AMQP 0-9-1, and not AMQP 1.0; enable AMQP 1.0 there"},
		{"HTTP", []any{[]byte("HTTP/1.1 400 Bad Request\r\n\r\n")}, "the peer speaks HTTP, and not AMQP 1.0; set port to the AMQP port of the peer, or websocket: yes"},
		{"TLS", []any{[]byte("\x15\x03\x01\x00\x02\x02\x46\x00")}, "the peer speaks TLS, and not AMQP 1.0; set sslProfile"},
		{"SSH", []any{[]byte("SSH-2.0-OpenSSH\r\n")}, `the peer does not speak AMQP 1.0: its first bytes are "SSH-2.0-"; set port to the AMQP port of the peer`},
		{"a frame of clients", []any{Header(frames.ProtoSASL), SASL(&frames.SASLInit{Mechanism: "PLAIN"})},
			"the peer sent the frame sasl-init, which a server must not send during the login"},
		{"a challenge", []any{Header(frames.ProtoSASL), mechanisms, SASL(&frames.SASLChallenge{Challenge: []byte("why")})},
			"the peer broke the login protocol: it sent a challenge, which the mechanism ANONYMOUS does not have"},
		{"an early ok", []any{Header(frames.ProtoSASL), SASL(&frames.SASLOutcome{Code: frames.SASLCodeOK})},
			"the peer broke the login protocol: it sent a result before the login had begun"},
		{"nothing", nil, "Timeout waiting for initial handshake"},
	} {
		t.Run(test.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := bubble.New(t, bubble.Options{})
				p := r.Accept(config.Connector{Role: config.RoleNormal})
				p.WantHeader("", frames.ProtoSASL)
				p.Write(test.write...)
				for tenths := 0; r.Connections() > 0; tenths++ {
					if tenths == 300 {
						t.Fatal("the connection is still there")
					}
					time.Sleep(100 * time.Millisecond) // the connector waits for longer before it connects again
				}
				p.All("")
				if why := r.Connectors()[0].Message; !strings.HasSuffix(why, " failed: "+test.why) {
					t.Errorf("it is said: %s", why)
				}
			})
		})
	}
}

// Without credentials for SASL the layer may be left out: the client sends its
// header and open at once.
func TestClientWithoutSASL(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, d := newBare(t, transport.Config{ContainerID: "c", Client: true, ChannelMax: 5}, nil)
		p.WantHeader("", frames.ProtoAMQP)
		p.Want("§2.4.1: opens may be pipelined", "open")
		p.Write(Header(frames.ProtoAMQP), Open("server"))
		p.WantIdle("")
		d.Do(func(c *transport.Conn) {
			if _, err := c.Begin(); err != nil {
				t.Error(err)
			}
		})
		p.Want("a session of ours", "begin !remote-channel next-outgoing-id=0")
		b := Begin()
		b.RemoteChannel, b.HasRemoteChannel = 0, true
		p.Write(On(3, b))
		p.WantIdle("§2.5.1: the answer completes it")
		p.Write(On(3, Echo(SessionFlow())))
		p.Want("", "[0] flow !handle")
		d.Close(amqp.Errorf(amqp.CondConnectionForced, "bye"))
		p.Want("", "close ~condition=amqp:connection:forced")
		p.Write(&frames.Close{})
		p.WantEnd("")
	})
}

// A connector logs in with the token that its file has when it connects.
func TestConnectorWithToken(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := bubble.New(t, bubble.Options{})
		file := filepath.Join(t.TempDir(), "token")
		write := func(token string) {
			if err := os.WriteFile(file, []byte(token+"\n"), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		write("first")
		p := r.Accept(config.Connector{Role: config.RoleRouteContainer, SASLTokenFile: file})
		wantInit(p, []amqp.Symbol{"ANONYMOUS", "PLAIN", "XOAUTH2", "OAUTHBEARER"}, "OAUTHBEARER", "n,,\x01auth=Bearer first\x01\x01")
		write("second")
		again := r.Await("peer:route-container")
		p.Drop()
		wantInit(again(), []amqp.Symbol{"XOAUTH2"}, "XOAUTH2", "user=\x01auth=Bearer second\x01\x01")
	})
}
