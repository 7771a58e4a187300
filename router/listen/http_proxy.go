package listen

import (
	"bufio"
	"encoding/base64"
	"fmt"
	"io"
	"net/http"
	"net/url"
)

// maxProxyResponse bounds the bytes of a proxy's response headers.
const maxProxyResponse = 16 << 10

// An HTTPProxy opens tunnels with the CONNECT method (RFC 9110 §9.3.6), and resolves their host names.
type HTTPProxy struct {
	Address            string // host:port
	Username, Password string // for Basic authentication, if there is a Username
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
		switch r, err := http.ReadResponse(in, request); {
		case err != nil: // its text may quote the credentials, if the peer echoes them
			return fmt.Errorf("the proxy %s closed the connection or did not answer in HTTP; check its host and port", p.Address)
		case r.StatusCode/100 == 2:
			return nil
		case r.StatusCode/100 != 1:
			return fmt.Errorf("the proxy %s answered CONNECT %s with %d %s; %s", p.Address, address, r.StatusCode, http.StatusText(r.StatusCode), p.remedy(r.StatusCode))
		}
	}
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
