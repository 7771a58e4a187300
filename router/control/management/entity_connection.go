package management

import (
	"net"
	"strconv"
	"time"

	"sluice/amqp/encoding"
	"sluice/router/control/config"
)

func (d *Desk) connectionKind() *kind {
	k := connectionGetters.indexedKind("connection", d.router.Connections, d.router.Connection)
	k.update = func(identity string, a attributes) error { return d.updateConnection(identity, a) }
	return k
}

// updateConnection closes a connection, or has its frames logged.
func (d *Desk) updateConnection(identity string, a attributes) error {
	id, err := strconv.ParseUint(identity, 10, 64)
	if err != nil {
		return badRequest("'%s' is not the identity of a connection; it must be a number", brief(identity))
	}
	if a["adminStatus"] == "deleted" {
		return d.router.CloseConnection(id)
	}
	if on, given := a["enableProtocolTrace"].(bool); given {
		return d.router.TraceConnection(id, on)
	}
	if _, ok := d.router.Connection(id); !ok {
		return badRequest("there is no connection %d", id)
	}
	return nil
}

// shown returns the properties of a peer's open that are text or integers.
func shown(m encoding.Map) encoding.Map {
	out := make(encoding.Map, 0, len(m))
	for _, e := range m {
		key, ok := text(e.Key)
		if !ok {
			continue
		}
		if s, isText := text(e.Value); isText {
			out = append(out, encoding.MapEntry{Key: key, Value: s})
		} else if n, isNumber := encoding.Integer(e.Value); isNumber {
			out = append(out, encoding.MapEntry{Key: key, Value: small(n)})
		}
	}
	return out
}

func direction(in bool) string {
	if in {
		return "in"
	}
	return "out"
}

func numbers(ids []uint64) []string {
	list := make([]string, len(ids))
	for i, id := range ids {
		list[i] = strconv.FormatUint(id, 10)
	}
	return list
}

// unbracketed writes an IPv6 address and its port as Qpid Dispatch does:
// "::1:5672".
func unbracketed(host string) string {
	if host, port, err := net.SplitHostPort(host); err == nil {
		return host + ":" + port
	}
	return host
}

// age is the seconds since a time; null for the zero time.
func age(t time.Time) any {
	if t.IsZero() {
		return nil
	}
	return uint32(seconds(t))
}

func (c *Connection) status(open, closing string) string {
	if c.Closing {
		return closing
	}
	return open
}

func (c *Connection) transacts() bool { return c.Transactions > 0 || c.TransactionBytes > 0 }

func peerSubject(c *Connection) any {
	if c.PeerCertificate == nil {
		return nil
	}
	return c.PeerCertificate.Subject.String()
}

func peerNotAfter(c *Connection) any {
	if c.PeerCertificate == nil {
		return nil
	}
	return c.PeerCertificate.NotAfter.Unix()
}

var connectionGetters = getters[Connection]{
	"peerSubject":         peerSubject,
	"peerNotAfter":        peerNotAfter,
	"name":                func(c *Connection) any { return "connection/" + c.Host },
	"identity":            func(c *Connection) any { return identityOf(c.ID) },
	"host":                func(c *Connection) any { return unbracketed(c.Host) },
	"role":                func(c *Connection) any { return string(c.Role) },
	"protocol":            func(_ *Connection) any { return "amqp" },
	"dir":                 func(c *Connection) any { return direction(c.In) },
	"container":           func(c *Connection) any { return c.Container },
	"sasl":                func(c *Connection) any { return orNil(c.SASL) },
	"isAuthenticated":     func(c *Connection) any { return c.Authenticated },
	"user":                func(c *Connection) any { return c.User },
	"tenant":              func(c *Connection) any { return orNil(c.Tenant) },
	"isEncrypted":         func(c *Connection) any { return c.TLS },
	"sslProto":            func(c *Connection) any { return orNil(c.TLSProto) },
	"sslCipher":           func(c *Connection) any { return orNil(c.TLSCipher) },
	"sslSsf":              func(_ *Connection) any { return int64(0) },
	"ssl":                 func(c *Connection) any { return c.TLS },
	"opened":              func(c *Connection) any { return c.Opened },
	"active":              func(c *Connection) any { return c.Active },
	"adminStatus":         func(c *Connection) any { return c.status("enabled", "deleted") },
	"operStatus":          func(c *Connection) any { return c.status("up", "closing") },
	"enableProtocolTrace": func(c *Connection) any { return c.Traced },
	"uptimeSeconds":       func(c *Connection) any { return uint32(seconds(c.Started)) },
	"lastDlvSeconds":      func(c *Connection) any { return age(c.LastDelivery) },
	"linkCount":           func(c *Connection) any { return uint32(c.Links) },
	"framesIn":            func(c *Connection) any { return c.FramesIn },
	"framesOut":           func(c *Connection) any { return c.FramesOut },
	"bytesIn":             func(c *Connection) any { return c.BytesIn },
	"bytesOut":            func(c *Connection) any { return c.BytesOut },
	"blocked":             func(c *Connection) any { return c.Blocked },
	"properties":          func(c *Connection) any { return shown(c.Properties) },
	"receiveWindowBytes":  func(c *Connection) any { return c.Flow.ReceiveWindow },
	"bottleneck":          func(c *Connection) any { return c.Flow.Bottleneck },
	"memoryBytes":         func(c *Connection) any { return c.MemoryBytes },
	"stalledBytes":        func(c *Connection) any { return c.StalledBytes },
	"throttled":           func(c *Connection) any { return c.Throttled },
	"openTransactions":    func(c *Connection) any { return when(c.transacts(), int64(c.Transactions)) },
	"transactionBytes":    func(c *Connection) any { return when(c.transacts(), c.TransactionBytes) },
	"rttMicroseconds":     func(c *Connection) any { return when(c.Flow.RTT > 0, c.Flow.RTT.Microseconds()) },
	"bytesInPerSecond":    func(c *Connection) any { return when(c.Role != config.RoleNormal, int64(c.Flow.RateIn)) },
	"bytesOutPerSecond":   func(c *Connection) any { return when(c.Role != config.RoleNormal, int64(c.Flow.RateOut)) },
}
