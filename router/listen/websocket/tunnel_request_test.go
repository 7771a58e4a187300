package websocket

import (
	"net/http"
	"testing"
)

func TestTunnelRequest_NeedsEachHeader(t *testing.T) {
	for _, c := range []struct {
		method, header, value string
		want                  int
	}{
		{http.MethodGet, "Connection", "keep-alive, Upgrade", 0},
		{http.MethodPost, "Connection", "Upgrade", http.StatusUpgradeRequired},
		{http.MethodGet, "Connection", "keep-alive", http.StatusUpgradeRequired},
		{http.MethodGet, "Upgrade", "h2c", http.StatusUpgradeRequired},
		{http.MethodGet, "Origin", "", http.StatusForbidden},
		{http.MethodGet, "Sec-WebSocket-Key", "c2hvcnQ=", http.StatusBadRequest},
		{http.MethodGet, "Sec-WebSocket-Key", "dGhlIHNhbXBsZSBub25jZQ==!", http.StatusBadRequest},
		{http.MethodGet, "Sec-WebSocket-Version", "8", http.StatusBadRequest},
		{http.MethodGet, "Sec-WebSocket-Protocol", "amqp", http.StatusBadRequest},
	} {
		r := &http.Request{Method: c.method, Header: http.Header{}}
		r.Header.Set("Connection", "Upgrade")
		r.Header.Set("Upgrade", "websocket")
		r.Header.Set("Sec-WebSocket-Key", "dGhlIHNhbXBsZSBub25jZQ==")
		r.Header.Set("Sec-WebSocket-Version", "13")
		r.Header.Set("Sec-WebSocket-Protocol", Tunnel)
		r.Header.Set(c.header, c.value)
		if got, reason := checkTunnelRequest(r); got != c.want {
			t.Errorf("%s with %s: %s has the status %d (%s), want %d", c.method, c.header, c.value, got, reason, c.want)
		}
	}
}
