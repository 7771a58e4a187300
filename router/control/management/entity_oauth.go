package management

// providerKind are the identity providers of the configuration. Management does not make any: it
// could let in whomever it likes.
func (d *Desk) providerKind() *kind {
	return listedKind("oauthProvider", d.router.Providers, func(p *Provider) string { return "oauthProvider/" + p.Name }, func(p *Provider) map[string]any {
		v := configured("oauthProvider", &p.Spec, map[string]any{"keys": small(int64(p.Keys))})
		if p.Failure != nil {
			v["failure"] = p.Failure.Error()
		}
		return v
	})
}
