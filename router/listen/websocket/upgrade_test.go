package websocket

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"testing"
)

func TestCheckResponse(t *testing.T) {
	for _, test := range []struct {
		status              int
		header, value, want string
	}{
		{101, "Sec-WebSocket-Protocol", "AMQP", "<nil>"},
		{101, "Sec-WebSocket-Protocol", "", "<nil>"},
		{101, "Sec-WebSocket-Protocol", "mqtt", `subprotocol "mqtt" instead of amqp`},
		{101, "Sec-WebSocket-Extensions", "permessage-deflate", "extension that was not offered"},
		{101, "Sec-WebSocket-Accept", "wrong", "handshake is invalid"},
		{101, "Upgrade", "h2c", "handshake is invalid"},
		{101, "Connection", "close", "handshake is invalid"},
		{200, "Content-Type", "text/plain", "200 OK; check websocketPath"},
		{302, "Location", "/new", `connect to "/new" instead`},
		{400, "Content-Type", "text/plain", `Bad Request ("why"); check whether the port needs TLS, and that its listener has http: yes`},
		{401, "Content-Type", "text/html", "Unauthorized; allow WebSockets"},
		{403, "Content-Type", "text/html", "Forbidden; allow WebSockets"},
		{404, "Content-Type", "text/html", "Not Found; check websocketPath"},
		{500, "Content-Type", "text/html", "check that the server behind it is running"},
	} {
		r := &http.Response{StatusCode: test.status, Header: http.Header{}, Body: io.NopCloser(strings.NewReader("why\nmore"))}
		r.Header.Set("Upgrade", "websocket")
		r.Header.Set("Connection", "Upgrade")
		r.Header.Set("Sec-WebSocket-Accept", "s3pPLMBiTxaQ9kYGzzhZRbK+xOo=") // RFC 6455 §1.3
		r.Header.Set(test.header, test.value)
		if got := fmt.Sprint(checkResponse(r, "dGhlIHNhbXBsZSBub25jZQ==", "amqp")); !strings.Contains(got, test.want) {
			t.Errorf("%d with %s: got %q, want %q", test.status, test.header, got, test.want)
		}
	}
}

func TestCheckHost_OnlyGuardsLoopback(t *testing.T) {
	for _, test := range []struct {
		local, host, origin string
		ok                  bool
	}{
		{"127.0.0.1:80", "page.example", "", false},
		{"[::ffff:127.0.0.1]:80", "page.example:80", "other.example", false},
		{"192.0.2.1:80", "page.example", "", true},
		{"", "page.example", "", true},
		{"127.0.0.1:80", "router", "", true},
		{"127.0.0.1:80", "192.0.2.1", "", true},
		{"127.0.0.1:80", "page.example", "*", true},
		{"127.0.0.1:80", "page.example", "https://*.example", true},
		{"127.0.0.1:80", "page.example", "http://page.example", true},
	} {
		ctx := t.Context()
		if test.local != "" {
			ctx = context.WithValue(ctx, http.LocalAddrContextKey, net.TCPAddrFromAddrPort(netip.MustParseAddrPort(test.local)))
		}
		if err := CheckHost((&http.Request{Host: test.host}).WithContext(ctx), []string{test.origin}); (err == nil) != test.ok {
			t.Errorf("%+v: got %v", test, err)
		}
	}
}

// The brackets of an IPv6 address are not a character class.
func TestAllowed_LiteralAddress(t *testing.T) {
	for pattern, want := range map[string]bool{"[::1]:80": true, "http://[::1]:80": true, "https://[::1]:80": false, "[::2]:80": false} {
		if got := allowed("http://[::1]:80", []string{pattern}); got != want {
			t.Errorf("%s: got %v", pattern, got)
		}
	}
}
