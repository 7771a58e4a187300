package listen

import (
	"net"
	"strings"
	"testing"
)

func TestDualStackName(t *testing.T) {
	interfaces := func() (all []net.Addr, _ error) {
		for _, ip := range []string{"127.0.0.1", "::1", "10.0.0.1", "10.0.0.2", "fd00::1"} {
			all = append(all, &net.IPNet{IP: net.ParseIP(ip)})
		}
		return all, nil
	}
	for addresses, want := range map[string]bool{
		"10.0.0.1 fd00::1": true, "10.0.0.1 fd00::2": false, "10.0.0.1 10.0.0.2": false, "10.0.0.1 fd00::1 10.0.0.3": false, "127.0.0.1 ::1": false,
	} {
		if got := dualStack(strings.Fields(addresses), interfaces); got != want {
			t.Errorf("%s: got %v", addresses, got)
		}
	}
}
