package listen

import (
	"net"
	"strings"
	"testing"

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
