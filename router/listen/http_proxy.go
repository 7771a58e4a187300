package listen

import (
	"bufio"
	"crypto/tls"
	"encoding/base64"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"regexp"
	"strconv"
)

// maxProxyResponse bounds the bytes of a proxy's response headers.
const maxProxyResponse = 16 << 10

// An HTTPProxy opens tunnels with the CONNECT method (RFC 9110 §9.3.6), and resolves their host names.
type HTTPProxy struct {
	Address            string // host:port
	Username, Password string // for Basic authentication, if there is a Username

	TLS func() *tls.Config // returns the settings for the next connection to the proxy; nil for a proxy without TLS
}

// startTLS encrypts a connection to the proxy. That says nothing about the peer at the end of the tunnel, so conn gets no TLS state.
func (p *HTTPProxy) startTLS(conn *Peer) error {
	err := conn.startTLS(p.TLS(), func(err error) error {
		return fmt.Errorf("the TLS handshake with the proxy %s failed: %w; check that the proxy uses TLS, and that its CA is trusted", p.Address, err)
	})
	conn.TLS = nil
	return err
}

// connect turns a connection to the proxy into one to address.
func (p *HTTPProxy) connect(conn io.ReadWriter, address string) error {
	request := &http.Request{Method: http.MethodConnect, URL: &url.URL{Opaque: address}, Host: address, Header: http.Header{"User-Agent": {"sluice"}}}
	if p.Username != "" {
		request.Header.Set("Proxy-Authorization", "Basic "+base64.StdEncoding.EncodeToString([]byte(p.Username+":"+p.Password)))
	}
	if err := request.Write(conn); err != nil {
		return fmt.Errorf("the CONNECT request could not be sent to the proxy %s: %w", p.Address, err)
	}
	in := bufio.NewReader(byteByByte{io.LimitReader(conn, maxProxyResponse)})
	for {
		switch status := readStatus(in); {
		case status == 0:
			return fmt.Errorf("the proxy %s closed the connection or did not answer in HTTP; check its host and port", p.Address)
		case status/100 == 2:
			return nil
		case status/100 != 1:
			return fmt.Errorf("the proxy %s answered CONNECT %s with %d %s; %s", p.Address, address, status, http.StatusText(status), p.remedy(status))
		}
	}
}

var statusLine = regexp.MustCompile(`^HTTP/\d\.\d +(\d{3})\s`)

// readStatus reads the head of a response, and returns its status code, or 0 if it is cut short or not HTTP.
// It skips the header fields: "A client MUST ignore any Content-Length or Transfer-Encoding header fields received
// in a successful response to CONNECT" (RFC 9110 §9.3.6), but http.ReadResponse validates them.
func readStatus(in *bufio.Reader) int {
	line, err := in.ReadString('\n')
	m := statusLine.FindStringSubmatch(line)
	for m != nil && err == nil {
		if line, err = in.ReadString('\n'); line == "\r\n" || line == "\n" {
			status, _ := strconv.Atoi(m[1])
			return status
		}
	}
	return 0
}

func (p *HTTPProxy) remedy(status int) string {
	switch login := status == http.StatusProxyAuthRequired || status == http.StatusUnauthorized; {
	case login && p.Username == "":
		return "set a username and password for the proxy"
	case login:
		return "check the username and password, and that the proxy accepts Basic authentication"
	case status == http.StatusForbidden:
		return "allow this host and port in the proxy (many allow only port 443)"
	case status >= 500 && status != http.StatusNotImplemented:
		return "check that the peer is running, and that the proxy can resolve and reach it"
	}
	return "check that it is a forward proxy that supports CONNECT"
}

// byteByByte keeps a bufio.Reader from reading into the tunnel, so the socket needs no wrapper afterwards.
type byteByByte struct{ io.Reader }

func (r byteByByte) Read(p []byte) (int, error) { return r.Reader.Read(p[:min(len(p), 1)]) }
