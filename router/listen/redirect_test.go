package listen

import (
	"crypto/tls"
	"net"
	"strings"
	"testing"

	"sluice/amqp"
	"sluice/amqp/encoding"
)

func FuzzRedirectTarget(f *testing.F) {
	seed, _ := encoding.AppendAny(nil, entry("network-host", "b", "port", int32(5671), "scheme", "amqps", "hostname", "h"))
	f.Add(seed)
	f.Add([]byte(nil))
	f.Fuzz(func(t *testing.T, info []byte) {
		to, _, ok := redirectTarget(info)
		if !ok {
			return
		}
		if host, _, err := net.SplitHostPort(to.Address); err != nil || strings.ContainsFunc(host+to.Host, unfit) {
			t.Errorf("accepted %+v", to)
		}
	})
}

func TestFollow_KeepsTheSecurityOfTheConnector(t *testing.T) {
	for _, test := range []struct {
		tunnel       bool
		host, scheme string
		want         string
	}{
		{true, "b", "amqp", "without TLS, which a connector with TLS does not follow"},
		{false, "b", "amqps", "set sslProfile"},
		{false, "bü", "amqp", "no valid network-host"},
	} {
		c := new(Connector)
		if c.FollowRedirects = true; test.tunnel {
			c.TunnelTLS = func(Place) *tls.Config { return nil }
		}
		info, _ := encoding.AppendAny(nil, entry("network-host", test.host, "port", int32(5671), "scheme", test.scheme))
		calls := 0
		err := c.Follow(Place{}, func(Place) error {
			calls++
			return &amqp.Error{Condition: amqp.CondConnectionRedirect, Info: info}
		})
		if calls != 1 || !strings.Contains(err.Error(), test.want) {
			t.Errorf("%+v: %v after %d calls", test, err, calls)
		}
	}
}
