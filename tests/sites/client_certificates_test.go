package sites

import (
	"crypto/tls"
	"fmt"
	"slices"
	"testing"
	"time"

	"sluice/tests/harness/slow"
)

func TestClientThatDoesNotRenewIsReported(t *testing.T) {
	slow.Test(t)
	withClientSites(t, func(m *mesh) {
		m.addClient("careful", "rome")
		m.addClient("billing", "rome")
		after := func(pause time.Duration, want ...string) {
			m.Helper()
			time.Sleep(pause)
			_, err := m.renewClient("careful")
			m.ok(err)
			time.Sleep(5 * time.Second)
			var got []string
			for _, p := range m.routers["paris"].Inside().Problems() {
				got = append(got, fmt.Sprintf("%s %s critical=%t", p.Kind, p.Name, p.Critical))
			}
			if !slices.Equal(got, want) {
				m.Errorf("the problems are %q, want %q", got, want)
			}
		}
		const step = shortLifetime * 2 / 5
		after(step)
		_, err := m.dir("paris").StartRotation(m.Context()) // from now on, clients renew with the next CA
		m.ok(err)
		after(step, "certificate billing critical=false")
		after(step, "certificate billing critical=true")
		m.ok(m.dir("paris").Revoke("billing"))
		after(0)
	})
}

func TestClientWithTLS12(t *testing.T) {
	withClientSites(t, func(m *mesh) {
		m.addClient("billing", "rome")
		c := m.asClient("billing")
		c.tls.MaxVersion = tls.VersionTLS12
		m.login("rome", c)
		c.tls.InsecureSkipVerify = true // a site's certificate has no host name
		m.refused("a client at the mesh port", at("rome"), c)
		m.ok(m.dir("paris").Revoke("billing"))
		time.Sleep(3 * time.Second)
		m.refused("a revoked client", clientAt("rome"), c)
	})
}
