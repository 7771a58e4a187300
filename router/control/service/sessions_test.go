package service_test

import (
	"testing"
	"testing/synctest"

	"sluice/amqp/transport"
	"sluice/router/control/service"
)

func TestOnlyLinksApartHaveTheirOwnSession(t *testing.T) {
	bubble(t, func(t *testing.T, r *router) {
		c := r.dial("c")
		defer c.Close()
		wantSessions := func(when string, want int) {
			t.Helper()
			synctest.Wait()
			got := 0
			r.served[0].Do(func(conn *transport.Conn) { conn.Sessions(func(*transport.Session) { got++ }) })
			if got != want {
				t.Errorf("%s there are %d sessions, want %d", when, got, want)
			}
		}
		in := must(c.Receive(t.Context(), "q", 1, limit, func(service.Message) {}))
		shared, apart := must(c.Sender(t.Context(), "q", limit)), must(c.SenderApart(t.Context(), "q", limit))
		wantSessions("with three links", 2)
		shared.Close()
		apart.Close()
		wantSessions("without the senders", 1)
		if err := in.Err(); err != nil {
			t.Errorf("the receiver has ended: %v", err)
		}
	})
}
