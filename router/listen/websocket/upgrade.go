package websocket

import (
	"bufio"
	"crypto/rand"
	"crypto/sha1"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"
)

// Tunnel is the subprotocol whose messages carry TLS records, with AMQP inside them. It keeps TLS
// end to end where a reverse proxy terminates HTTP or HTTPS.
const Tunnel = "sluice-tls"

const (
	maxHandshake = 16 << 10 // bytes of an opening handshake
	maxReason    = 200      // bytes quoted from the body of a refusal
)

// Client performs the client's opening handshake (§4.1) on socket, which the caller closes on an
// error or a timeout. Closing the result closes the socket.
func Client(socket net.Conn, host, path, subprotocol string) (net.Conn, error) {
	target, err := url.ParseRequestURI(path)
	if err != nil {
		return nil, fmt.Errorf("the WebSocket path %q is invalid", path)
	}
	var nonce [16]byte
	_, _ = rand.Read(nonce[:]) // it never fails
	key := base64.StdEncoding.EncodeToString(nonce[:])
	request := &http.Request{URL: target, Host: host, Header: http.Header{
		"Connection": {"Upgrade"}, "Upgrade": {"websocket"}, "User-Agent": {"sluice"},
		"Sec-WebSocket-Key": {key}, "Sec-WebSocket-Version": {"13"}, "Sec-WebSocket-Protocol": {subprotocol},
	}}
	if err := request.Write(socket); err != nil {
		return nil, fmt.Errorf("the WebSocket request could not be sent: %w", err)
	}
	in := bufio.NewReader(io.LimitReader(socket, maxHandshake))
	response, err := http.ReadResponse(in, request)
	if err != nil {
		return nil, fmt.Errorf("the peer did not answer the WebSocket request in HTTP (%.100s); check the port, whether it needs TLS, and that its listener has %s", err, listenerSetting(subprotocol))
	}
	if err := checkResponse(response, key, subprotocol); err != nil {
		return nil, err
	}
	c := newStandalone(socket, in)
	c.in.client = true
	return c, nil
}

// listenerSetting returns the listener setting that makes a router accept a subprotocol.
func listenerSetting(subprotocol string) string {
	if subprotocol == Tunnel {
		return "websocketTunnel: yes"
	}
	return "http: yes"
}

func checkResponse(r *http.Response, key, subprotocol string) error {
	switch chosen := r.Header.Get("Sec-WebSocket-Protocol"); {
	case r.StatusCode != http.StatusSwitchingProtocols:
		return refusal(r, subprotocol)
	case !hasToken(r.Header, "Upgrade", "websocket"), !hasToken(r.Header, "Connection", "upgrade"), r.Header.Get("Sec-WebSocket-Accept") != acceptKey(key):
		return errors.New("the peer's WebSocket handshake is invalid: Upgrade, Connection or Sec-WebSocket-Accept is wrong")
	case r.Header.Get("Sec-WebSocket-Extensions") != "":
		return errors.New("the peer chose a WebSocket extension that was not offered")
	case chosen != "" && !strings.EqualFold(chosen, subprotocol):
		return fmt.Errorf("the peer chose the WebSocket subprotocol %.40q instead of %s", chosen, subprotocol)
	}
	return nil
}

func refusal(r *http.Response, subprotocol string) error {
	reason := ""
	if r.StatusCode >= 400 && strings.HasPrefix(r.Header.Get("Content-Type"), "text/plain") {
		line, _ := bufio.NewReader(io.LimitReader(r.Body, maxReason)).ReadString('\n')
		reason = fmt.Sprintf(" (%q)", strings.TrimSpace(line))
	}
	remedy := "check websocketPath, and that a reverse proxy forwards the headers Upgrade and Connection"
	switch code := r.StatusCode; {
	case code/100 == 3:
		remedy = fmt.Sprintf("redirects are not followed, so connect to %.200q instead", r.Header.Get("Location"))
	case code >= 500:
		remedy = "check that the server behind it is running, and that its listener has " + listenerSetting(subprotocol)
	case code == http.StatusBadRequest:
		remedy = "check whether the port needs TLS, and that its listener has " + listenerSetting(subprotocol)
	case code == http.StatusUnauthorized, code == http.StatusForbidden:
		remedy = "allow WebSockets from this host there"
	}
	return fmt.Errorf("the peer answered the WebSocket request with %d %s%s; %s", r.StatusCode, http.StatusText(r.StatusCode), reason, remedy)
}

// AcceptTunnel is the server's counterpart of Client for the subprotocol Tunnel, on a port without
// an HTTP server. It refuses every other request.
func AcceptTunnel(socket net.Conn) (net.Conn, error) {
	in := bufio.NewReader(io.LimitReader(socket, maxHandshake))
	r, err := http.ReadRequest(in)
	if err != nil {
		return nil, errors.New("the HTTP request is malformed, incomplete or too long")
	}
	if status, reason := checkTunnelRequest(r); reason != "" {
		_, _ = fmt.Fprintf(socket, "HTTP/1.1 %d %s\r\nContent-Type: text/plain\r\nContent-Length: %d\r\nSec-WebSocket-Version: 13\r\nConnection: close\r\n\r\n%s\n",
			status, http.StatusText(status), len(reason)+1, reason)
		return nil, errors.New(reason)
	}
	_, err = fmt.Fprintf(socket, "HTTP/1.1 101 Switching Protocols\r\nUpgrade: websocket\r\nConnection: Upgrade\r\nSec-WebSocket-Accept: %s\r\nSec-WebSocket-Protocol: %s\r\n\r\n",
		acceptKey(r.Header.Get("Sec-WebSocket-Key")), Tunnel)
	if err != nil {
		return nil, err
	}
	return newStandalone(socket, in), nil
}

func checkTunnelRequest(r *http.Request) (status int, reason string) {
	switch nonce, err := base64.StdEncoding.DecodeString(r.Header.Get("Sec-WebSocket-Key")); {
	case r.Method != http.MethodGet || !Asked(r) || !hasToken(r.Header, "Connection", "upgrade"):
		return http.StatusUpgradeRequired, "the request is not a WebSocket upgrade"
	case r.Header["Origin"] != nil:
		return http.StatusForbidden, "web pages may not connect to this port"
	case err != nil || len(nonce) != 16 || r.Header.Get("Sec-WebSocket-Version") != "13":
		return http.StatusBadRequest, "Sec-WebSocket-Key or Sec-WebSocket-Version is invalid"
	case !hasToken(r.Header, "Sec-WebSocket-Protocol", Tunnel):
		return http.StatusBadRequest, "this port requires TLS inside the WebSocket; set tunnelSslProfile in the connector"
	}
	return 0, ""
}

func hasToken(h http.Header, name, token string) bool {
	return slices.ContainsFunc(tokens(h, name), func(t string) bool { return strings.EqualFold(t, token) })
}

// acceptKey returns the Sec-WebSocket-Accept for a key (§4.2.2).
func acceptKey(key string) string {
	sum := sha1.Sum([]byte(key + "258EAFA5-E914-47DA-95CA-C5AB0DC85B11"))
	return base64.StdEncoding.EncodeToString(sum[:])
}

// A standalone is a Conn without an HTTP handler that would call Finish.
type standalone struct{ *Conn }

func newStandalone(socket net.Conn, handshake *bufio.Reader) standalone {
	early, _ := handshake.Peek(handshake.Buffered())
	return standalone{newConn(socket, append([]byte(nil), early...))}
}

// Close sends a close frame unless a read or write is in progress, and does not wait for the answer.
func (c standalone) Close() error {
	_ = c.Conn.Close()
	_, _ = c.sendClose()
	return c.drop()
}

// SetDeadline applies to writes too.
func (c standalone) SetDeadline(t time.Time) error { return c.NetConn().SetDeadline(t) }

// Carries reports whether one of the layers of c is a WebSocket.
func Carries(c net.Conn) bool {
	switch c := c.(type) {
	case *Conn, standalone:
		return true
	case interface{ NetConn() net.Conn }:
		return Carries(c.NetConn())
	}
	return false
}
