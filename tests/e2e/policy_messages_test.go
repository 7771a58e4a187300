package e2e

import (
	"bytes"
	"slices"
	"testing"
	"testing/synctest"

	"sluice/amqp"
	. "sluice/amqp/amqptest"
	"sluice/amqp/encoding"
	"sluice/amqp/messaging"
	"sluice/router/control/config"
	"sluice/tests/harness/bubble"
)

// Many libraries take the user-id from wherever it is in a message, and do not look at the message-format. So it may be
// that of somebody else nowhere, also in what comes when the message is on its way to the receiver.
func TestPolicy_UserIDAnywhere(t *testing.T) {
	body := Text("m")
	named := func(user string) []byte {
		return bytes.TrimSuffix(encoded(t, &messaging.Message{Properties: &messaging.Properties{UserID: []byte(user)}, Body: "m"}), body)
	}
	alice, anonymous := named("alice"), named("anonymous")
	long := Message(make([]byte, 200<<10))
	for name, c := range map[string]struct {
		message []byte
		format  uint32
	}{
		"second properties":     {message: slices.Concat(anonymous, alice, body)},
		"behind the body":       {message: slices.Concat(body, alice)},
		"behind a long body":    {message: slices.Concat(long, alice)},
		"another format":        {message: slices.Concat(alice, body), format: 1},
		"others, and long body": {message: slices.Concat(anonymous, long, alice), format: 1},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := policed(t, func(g *config.Group) {
					g.Sources, g.Targets, g.AllowUserIDProxy = []string{"*"}, []string{"*"}, false
				})
				in := r.Receiver("in", "q", 10)
				p := r.Sender("out", "q")
				for rest := c.message; len(rest) > 0; {
					n := min(len(rest), 16000)
					f := Next(0)
					if len(rest) == len(c.message) {
						f = Transfer(0, 0)
						f.MessageFormat, f.HasMessageFormat = c.format, true
					}
					f.More = n < len(rest)
					p.Write(With(f, rest[:n]))
					rest = rest[n:]
				}
				got := in.All("transfer") // a long message comes as fast as it is read
				p.Until("", "disposition first=0 settled ~state=rejected")
				for _, f := range append(got, in.All("transfer")...) {
					if bytes.Contains(f.Payload, []byte("alice")) {
						t.Error("the name of somebody else arrives")
					}
				}
			})
		})
	}
}

// Management answers where its client receives or may send, and nowhere else: otherwise it would send for him.
func TestPolicy_AnswersOfManagement(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := policed(t, func(g *config.Group) {
			g.Sources, g.Targets = []string{"answers", "secret"}, []string{"$management", "open", "_local/*"}
		})
		secret, open := r.Receiver("secret", "secret", 10), r.Receiver("open", "answers", 10)
		p := r.Sender("client", "$management")
		p.Attach(Receiving("answers", 1, "answers"))
		for i, c := range []struct{ to, state string }{{"secret", "rejected ~unauthorized-access"}, {"answers", "accepted"}, {"open", "accepted"}} {
			p.Write(With(Transfer(0, uint32(i)), encoded(t, &messaging.Message{
				Properties: &messaging.Properties{ReplyTo: c.to}, ApplicationProperties: encoding.Map{{Key: "operation", Value: "GET-TYPES"}},
			})))
			p.Until(c.to, "disposition settled ~state="+c.state)
		}
		refusals := r.Sender("other", "_local/$management.denied")
		refusals.Write(With(Transfer(0, 0), encoded(t, &messaging.Message{Properties: &messaging.Properties{ReplyTo: "secret"}})))
		refusals.Until("a refusal is an answer too", "disposition settled ~state=rejected ~unauthorized-access")
		open.Until("", "transfer")
		secret.WantIdle("nobody may send there")
	})
}

// Whoever may have no links of waypoints cannot send past one either, where annotations of clients are believed.
func TestPolicy_PhaseOfMessages(t *testing.T) {
	for _, may := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			r := bubble.New(t, bubble.Options{Limits: config.Limits{StripAnnotations: config.StripNone}, Vhosts: everybody(func(g *config.Group) {
				g.Sources, g.Targets, g.AllowAnonymousSender, g.AllowWaypointLinks, g.AllowFallbackLinks = []string{"*"}, []string{"*"}, true, may, may
			})})
			r.Receiver("in", "q", 10)
			p := r.Connect("client")
			p.Attach(Sending("out", 0, ""))
			p.WantAnything()
			for i, phase := range []int32{1, 22} {
				p.Write(With(Transfer(0, uint32(i)), encoded(t, &messaging.Message{
					MessageAnnotations: encoding.Map{{Key: amqp.Symbol("x-opt-qd.phase"), Value: phase}, {Key: amqp.Symbol("x-opt-qd.to"), Value: "q"}}, Body: "m",
				})))
				p.Until("", "disposition settled ~state="+map[bool]string{false: "rejected ~unauthorized-access", true: "released"}[may])
			}
		})
	}
}
