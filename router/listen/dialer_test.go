package listen

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
)

// cannedHTTP answers one request, and waits for the client to close.
type cannedHTTP struct {
	Sockets
	response string
}

func (s cannedHTTP) Dial(context.Context, string, string) (net.Conn, error) {
	client, server := net.Pipe()
	go func() {
		_, _ = http.ReadRequest(bufio.NewReader(server))
		_, _ = io.WriteString(server, s.response)
		_, _ = io.Copy(io.Discard, server)
	}()
	return client, nil
}

func TestDialerHandshakes(t *testing.T) {
	proxy, ws := Dialer{Proxy: &HTTPProxy{Address: "p:1"}}, Dialer{WebSocket: "/"}
	endless := "HTTP/1.1 200 OK\nX: " + strings.Repeat("x", maxProxyResponse)
	for _, c := range []struct {
		Dialer
		response, want string
	}{
		{proxy, "HTTP/1.1 100 Continue\n\nHTTP/1.1 200 OK\nContent-Length: 2\n\nAMQP", "read AMQP"},
		{proxy, "HTTP/1.1 200 OK\nContent-Length: none\n\nAMQP", "read AMQP"},
		{proxy, "HTTP/1.1 200 OK\nContent-Length: 1\nContent-Length: 2\n\nAMQP", "read AMQP"},
		{proxy, "HTTP/1.1 200 OK\nTransfer-Encoding: identity\n\nAMQP", "read AMQP"},
		{proxy, "HTTP/1.0 200\nTransfer-Encoding: chunked\n\nAMQP", "read AMQP"},
		{proxy, "HTTP/1.1 407 x\nContent-Length: -1\n\n", "set a username"},
		{proxy, "HTTP/1.1 2000 OK\n\n", "did not answer in HTTP"},
		{proxy, "HTTP/1.1 407 x\n\n", "set a username"},
		{proxy, "HTTP/1.1 403 x\n\n", "CONNECT [::1]:443 with 403 Forbidden; allow"},
		{proxy, "HTTP/1.1 503 x\n\n", "resolve and reach"},
		{proxy, "SSH-2.0\n", "did not answer in HTTP"},
		{proxy, endless, "did not answer in HTTP"},
		{proxy, "", "the proxy p:1 did not finish the CONNECT request in time"},
		{ws, "HTTP/1.1 101 x\nUpgrade: websocket\nConnection: upgrade\nSec-WebSocket-Accept: x\n\n", "handshake is invalid"},
		{ws, "HTTP/1.1 301 x\nLocation: https://h/\n\n", `connect to "https://h/"`},
		{ws, "HTTP/1.1 404 x\nContent-Type: text/plain\n\n\x1b[1m\n", `404 Not Found ("\x1b[1m"); check websocketPath`},
		{ws, endless, "in HTTP"},
		{ws, "", "did not finish the WebSocket handshake in time"},
	} {
		synctest.Test(t, func(t *testing.T) { // which also fails if the socket stays open
			c.Sockets = cannedHTTP{response: strings.ReplaceAll(c.response, "\n", "\r\n")}
			p, err := c.Dial(t.Context(), "[::1]:443")
			got := fmt.Sprint(err)
			if err == nil {
				first, _ := io.ReadAll(io.LimitReader(p.Conn, 4))
				got, _ = "read "+string(first), p.Conn.Close()
			}
			if !strings.Contains(got, c.want) {
				t.Errorf("%.40q: got %q, want %q", c.response, got, c.want)
			}
		})
	}
}
