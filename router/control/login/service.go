package login

import (
	"cmp"
	"context"
	"crypto/tls"
	"net"
	"slices"

	"sluice/amqp"
	"sluice/amqp/driver"
	"sluice/amqp/encoding"
	"sluice/amqp/frames"
	"sluice/amqp/sasl"
	"sluice/router/control/auth"
	"sluice/router/control/config"
	"sluice/router/control/tlsprofile"
	"sluice/router/listen"
	"sluice/router/wire/qd"
)

// Service delegates logins to an authServicePlugin, in place of all other methods.
type Service struct{ *auth.Service }

// NewService returns a Service that connects to the authentication service when a client logs in. The profile p is nil
// without TLS.
func NewService(cfg config.AuthService, p *tlsprofile.Profile, sockets listen.Sockets, routerID, version string) Service {
	s := Service{auth.NewService(cfg.Name)}
	s.Realm = cfg.Realm
	s.UseGroups = cfg.UseGroups
	properties, _ := encoding.AppendAny(nil, encoding.Map{
		{Key: amqp.Symbol("product"), Value: qd.Product}, {Key: amqp.Symbol("version"), Value: version},
	})
	s.Open = frames.Open{
		ContainerID: routerID, Hostname: cfg.Host, MaxFrameSize: auth.MaxTalkFrame, DesiredCapabilities: []amqp.Symbol{qd.CapAuthz}, Properties: properties,
	}
	s.Dial = func(ctx context.Context) (net.Conn, error) {
		conn, err := sockets.Dial(ctx, "tcp", cfg.Address())
		if err != nil || p == nil {
			return conn, err
		}
		t := tls.Client(conn, p.Client(cfg.Host, cfg.VerifyHostname))
		if err := t.HandshakeContext(ctx); err != nil {
			_ = conn.Close()
			return nil, listen.ExplainTLS(err)
		}
		return t, nil
	}
	return s
}

// offer begins the login at the service. The service gets four fifths of the handshake timeout, so that the client learns of
// a failure before its handshake times out.
func (s Service) offer(l *Login, _ []sasl.ServerMechanism) []sasl.ServerMechanism {
	timeout := cmp.Or(l.Listener.HandshakeTimeout, driver.DefaultHandshakeTimeout)
	v := auth.Visitor{From: l.From, Until: l.Began.Add(timeout / 5 * 4), Allows: l.Listener.Allows, Otherwise: l.Listener.SASLMechanisms}
	if v.Otherwise == nil {
		v.Otherwise = slices.Clone(sasl.ScramMechanisms)
		if l.TLS != nil { // the service may not want passwords in the clear
			v.Otherwise = append(v.Otherwise, sasl.MechanismPlain)
		}
	}
	if l.visit == nil {
		l.visit = s.Visit(v)
	}
	return nil
}
