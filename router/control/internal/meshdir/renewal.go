package meshdir

import (
	"crypto/x509"
	"time"
)

const (
	// ClockSkew is how far the mesh's certificates are backdated.
	ClockSkew = time.Hour
	// renewalGrace is how long renewal may fail unreported, as during maintenance of the CA's site.
	renewalGrace = 24 * time.Hour
)

// RenewalTime returns when c is due for renewal: after a third of its lifetime, which leaves the rest for an outage of the
// CA.
func RenewalTime(c *x509.Certificate) time.Time {
	issued := c.NotBefore.Add(ClockSkew)
	return issued.Add(c.NotAfter.Sub(issued) / 3)
}

// OverdueTime is when a site's certificate should have been replaced: at half of its lifetime, or earlier.
func OverdueTime(c *x509.Certificate) time.Time {
	due := RenewalTime(c)
	return due.Add(min(renewalGrace, c.NotAfter.Sub(due)/4))
}
