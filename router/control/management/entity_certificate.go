package management

import (
	"crypto/sha256"
	"fmt"
	"slices"

	"sluice/router/control/tlsprofile"
)

func (d *Desk) certificateKind() *kind {
	k := listedKind("certificate", d.router.LoadedCertificates, func(c *tlsprofile.Loaded) string {
		return fmt.Sprintf("certificate/%s/%s/%d", c.Profile, c.Usage, c.Index)
	}, certificateValues)
	k.named = func(name string) (string, bool) { return name, true }
	return k
}

func certificateValues(c *tlsprofile.Loaded) map[string]any {
	hosts := slices.Clone(c.DNSNames)
	for _, ip := range c.IPAddresses {
		hosts = append(hosts, ip.String())
	}
	return map[string]any{
		"sslProfile": c.Profile, "usage": c.Usage, "file": c.File, "subject": c.Subject.String(), "issuer": c.Issuer.String(), "hosts": texts(hosts),
		"notBefore": c.NotBefore.Unix(), "notAfter": c.NotAfter.Unix(), "fingerprint": fmt.Sprintf("%x", sha256.Sum256(c.Raw)),
	}
}
