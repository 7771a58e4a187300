package e2e

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"sluice/amqp/amqptest"
	"sluice/amqp/messaging"
	"sluice/tests/harness/bubble"
)

// cbsReplyHandles returns the handles on which replies have arrived, as "handle=N".
func cbsReplyHandles(p *amqptest.Peer) (handles []string) {
	for _, f := range p.All("transfer") {
		words := strings.Fields(f.Text)
		handles = append(handles, words[slices.IndexFunc(words, func(w string) bool { return strings.HasPrefix(w, "handle=") })])
	}
	return handles
}

// A reply goes to the link from $cbs that reply-to names, or else to the last one. Without such a link it goes only to a
// temporary address of the same client.
func TestOAuth_WhereRepliesOfTheNodeGo(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, issuer := issued(t, bubble.Options{})
		token := issuer.Token("ada", nil)
		p, other := logIn(r, token), logIn(r, token)
		receive := func(p *amqptest.Peer, handle uint32, name, source, target string) string {
			a := amqptest.Receiving(name, handle, source)
			a.Source.Dynamic = source == ""
			if target != "" {
				a.Target = amqptest.Sending(name, handle, target).Target
			}
			address := p.Attach(a).Source.Address
			p.Write(amqptest.Flow(handle, 0, 10))
			return address
		}
		id := uint32(0)
		ask := func(replyTo string, want ...string) {
			t.Helper()
			put(t, p, id, replyTo, putToken, token)
			id++
			if got := append(cbsReplyHandles(p), cbsReplyHandles(other)...); !slices.Equal(got, want) {
				t.Errorf("reply-to %q: replies on %v, want %v", replyTo, got, want)
			}
			p.WantAnything()
		}
		p.Attach(amqptest.Sending("requests", 0, "$cbs"))
		p.Want("", "flow handle=0")
		temporary, foreign := receive(p, 1, "temporary", "", ""), receive(other, 9, "foreign", "", "")
		receive(p, 2, "queue", "q", "")
		ask(temporary, "handle=1")
		ask(foreign)
		ask("q")

		receive(p, 3, "first", "$cbs", "")
		receive(p, 4, "second", "$cbs", "inbox")
		receive(p, 5, "last", "$cbs", "")
		ask("first", "handle=3")
		ask("inbox", "handle=4")
		ask(temporary, "handle=5")

		p.Write(amqptest.With(amqptest.Transfer(0, id), encoded(t, &messaging.Message{Body: token})))
		p.Until("nobody waits for an answer", "disposition ~rejected")
	})
}
