package management

import "sluice/router/control/config"

func proxyName(p *config.ProxyProfile) string { return p.Name }

func (d *Desk) proxyProfile(name string) (config.ProxyProfile, bool) {
	return finder(d, "proxyProfile", "key", proxyName)(name)
}

func (d *Desk) proxyProfileKind() *kind {
	return namedKind(d, "proxyProfile", d.router.ProxyProfiles, d.proxyProfile, proxyName,
		func(c *config.Config) error { return d.router.CreateProxyProfile(c.ProxyProfiles[0]) }, d.router.DeleteProxyProfile)
}
