package oauth

import (
	"net"
	"net/url"
	"strings"
)

// security ranks how well a request is protected in transit. Neither discovery nor a redirect may
// lead to a lower rank than that of the configured URL.
type security int

const (
	exposed security = iota
	local
	encrypted
)

func securityOf(address string) security {
	switch u, err := url.Parse(address); {
	case err != nil:
		return exposed
	case u.Scheme == "https":
		return encrypted
	case strings.HasSuffix("."+u.Hostname(), ".localhost") || net.ParseIP(u.Hostname()).IsLoopback():
		return local
	}
	return exposed
}
