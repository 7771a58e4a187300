package fault

import (
	"slices"
	"strings"
)

// A Scope lists, for one kind of work, the packages in which a panic cannot leave shared state half changed.
type Scope []string

var codecs = Scope{"amqp", "amqp/encoding", "amqp/frames", "amqp/messaging"}

var (
	// Handshake is the PROXY protocol, a WebSocket tunnel and TLS, on an accepted socket.
	Handshake = Scope{"router/listen", "router/listen/websocket", "router/control/tlsprofile", "amqp/driver"}
	// Login is the SASL exchange, and decoding the peer's open.
	Login = slices.Concat(codecs, Scope{"amqp/transport", "amqp/sasl", "router/control/login", "router/control/oauth"})
	// Filter is parsing a filter.
	Filter = slices.Concat(codecs, Scope{"router/address/filter"})
	// Query is decoding a management request, and answering one that changes nothing. It does not cover collecting
	// the data, which takes the locks of connections and addresses.
	Query = slices.Concat(codecs, Scope{"router/control/management", "router/control/schema", "router/control/measure"})
	// HTTP is a request for health, metrics or files. It covers neither collecting the data nor AMQP over WebSocket.
	HTTP = Scope{"router/control/web", "router/control/web/console"}
)

// has reports whether a function, named from the root of the module, is in the scope.
func (s Scope) has(function string) bool {
	pkg, _, _ := strings.Cut(function, ".")
	return slices.Contains(s, pkg)
}
