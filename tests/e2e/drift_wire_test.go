package e2e

import (
	"strings"
	"testing"

	"sluice/amqp"
	peer "sluice/amqp/amqptest"
	"sluice/amqp/encoding"
	"sluice/amqp/messaging"
	"sluice/router/control/config"
	"sluice/tests/harness/bubble"
)

// The edge router announces a digest that differs, so the two routers exchange their settings.
func TestDrift_ExchangesSettings(t *testing.T) {
	withLiveReport(t, func(t *testing.T, p *liveReport) {
		r := bubble.NewMesh(t, bubble.Options{}, "A").Router("A")
		r.ReloadWith(config.Address{Prefix: "q", Distribution: config.Closest, Priority: 7})
		edge, open := r.DialEdge(), peer.Open("E")
		open.Properties = orPanic(encoding.AppendAny(nil, encoding.Map{{Key: amqp.Symbol("sluice.settings"), Value: uint64(1)}}))
		edge.Handshake(open)
		edge.BeginSession(0, peer.Begin())
		offered := func() (channel uint16) {
			wait(1)
			for _, f := range answer(edge) {
				if strings.Contains(f.Text, "$sluice.rules") {
					channel = f.Channel
					p.note("offered")
				}
			}
			return channel
		}
		take := func(channel uint16) {
			edge.Write(peer.On(channel, peer.Flow(0, 0, 1)))
			text := orPanic(messaging.DecodeMessage(edge.Until("the link has credit", "transfer").Payload)).Body.(string)
			p.note(strings.ReplaceAll(text, "\n", " "))
			edge.Write(peer.On(channel, peer.Accept(0)))
		}
		first := offered()
		r.ReloadWith(config.Address{Prefix: "q", Distribution: config.Multicast, Priority: 7})
		offered() // one transfer at a time
		take(first)
		take(offered())
		wait(1)
		edge.Until("the transfer is complete", "end")
		offered()
		p.want(`
			offered
			{"":{"d":"balanced","g":true},"q/#":{"d":"closest","o":"priority=7"}} []
			offered
			{"":{"d":"balanced","g":true},"q/#":{"d":"multicast","o":"priority=7"}} []`)

		edge.Write(peer.Sending("rules", 0, "$sluice.rules"))
		edge.Until("rules are welcome", "flow handle=0")
		edge.Write(peer.Sending("second", 1, "$sluice.rules"))
		edge.Until("one link is enough", "detach ~condition=amqp:resource-limit-exceeded")
		edge.Write(peer.With(peer.Transfer(0, 0), encoded(t, &messaging.Message{Body: true})))
		edge.Until("rules are a string", "disposition first=0 settled ~state=rejected ~amqp:decode-error")
		edge.Write(peer.With(peer.Transfer(0, 1), encoded(t, &messaging.Message{Body: `{"":{"d":"balanced"}}`})))
		edge.Until("the rules are valid", "disposition first=1 settled state=accepted")
		wait(1)
		p.add("problem", r.Inside().Problems(), "Kind Text")
		p.want(`problem {Kind=address-drift Text=address "q/#" is multicast at router A, but balanced at router E}`)
	})
}
