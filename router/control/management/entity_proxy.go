package management

import "sluice/router/control/config"

// A proxyRouter is a Router that has proxy profiles.
type proxyRouter interface {
	ProxyProfiles() []config.ProxyProfile
	CreateProxyProfile(config.ProxyProfile) error
	DeleteProxyProfile(name string) error
}

func proxyName(p *config.ProxyProfile) string { return p.Name }

func (d *Desk) proxyProfile(name string) (config.ProxyProfile, bool) {
	r, ok := d.router.(proxyRouter)
	if !ok {
		return config.ProxyProfile{}, false
	}
	return finder(d, "proxyProfile", "key", r.ProxyProfiles, proxyName)(name)
}

func (d *Desk) proxyProfileKind() *kind {
	r, ok := d.router.(proxyRouter)
	if !ok {
		return newKind("proxyProfile")
	}
	return namedKind(d, "proxyProfile", r.ProxyProfiles, d.proxyProfile, proxyName,
		func(c *config.Config) error { return r.CreateProxyProfile(c.ProxyProfiles[0]) }, r.DeleteProxyProfile)
}
