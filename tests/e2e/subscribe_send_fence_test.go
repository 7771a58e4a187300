package e2e

import (
	"fmt"
	"strings"
	"testing"

	"sluice/amqp"
	"sluice/amqp/encoding"
	rawclient "sluice/tests/raw"
)

// In these cases the router does not ask about the request's own address, and must wait for the whole mesh instead.
func TestSubscribeThenSend_WaitsForTheWholeMesh(t *testing.T) {
	longName := strings.Repeat("s", 1100)
	annotated := rawclient.To("service")
	annotated.MessageAnnotations = encoding.Map{{Key: amqp.Symbol("x-opt-note"), Value: "first"}}
	for name, c := range map[string]struct {
		service string
		others  int // addresses that the client sends to first
		request []byte
	}{
		"many addresses": {"service", 70, request("service", 100)},
		"long address":   {longName, 0, request(longName, 100)},
		"annotations":    {"service", 0, rawclient.Numbered(annotated, 100, 0)},
	} {
		t.Run(name, bubbles(func(t *testing.T) {
			n, kind := newRequestNet(t), secondSelector
			n.prepare("A", kind)
			n.serve("B", c.service, kind.replyTo, false)
			s := n.at("A")
			others, out := s.MustSender("", rawclient.SenderOptions{Name: "others"}), s.MustSender("", rawclient.SenderOptions{Name: "out"})
			wait(1)
			in := n.subscribe(s, kind)
			for i := range c.others {
				n.check(others.Send(request(fmt.Sprint("other", i), 100), false))
			}
			n.check(out.Send(c.request, false))
			n.wantReply(in, 2*roundTrips(4))
		}))
	}
}
