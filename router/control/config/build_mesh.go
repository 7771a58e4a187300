package config

import (
	"cmp"
	"slices"

	"sluice/router/control/enroll"
	"sluice/router/control/files"
)

// applyMeshDir points a profile at the files of "sluice mesh". It returns false if they cannot be used.
func (b *builder) applyMeshDir(e *entity, p *SSLProfile) bool {
	if p.MeshDir == "" {
		return true
	}
	dir := enroll.Dir(p.MeshDir)
	set := func(attribute string, field *string, file string) {
		if *field != "" && *field != dir.Path(file) {
			b.mistake(e.posOf(attribute), "meshDir determines %s; remove one of them", attribute)
		}
		*field = dir.Path(file)
	}
	set("caCertFile", &p.CACertFile, enroll.CAFile)
	set("certFile", &p.CertFile, enroll.CertFile)
	set("privateKeyFile", &p.PrivateKeyFile, enroll.KeyFile)
	set("crlFile", &p.CRLFile, enroll.CRLFile)
	if b.elsewhere {
		return true
	}
	if _, err := dir.Certificate(); err != nil {
		b.mistake(e.posOf("meshDir"), "meshDir: %s", files.Reason(err))
		return false
	}
	for _, warning := range dir.Warnings() {
		b.warn(e.posOf("meshDir"), "meshDir: %s", warning)
	}
	return true
}

// hasMeshDir reports whether the named sslProfile has a meshDir. It also returns true for a name that this configuration
// does not define.
func (b *builder) hasMeshDir(profile string) bool {
	return profile != "" && !slices.ContainsFunc(b.config.SSLProfiles, func(p SSLProfile) bool { return p.Name == profile && p.MeshDir == "" })
}

// checkSites reports an error if the router's id or mode contradicts the certificate in a meshDir, or if acceptEdges,
// meshClients or discoverSites is set where it would have no effect.
func (b *builder) checkSites() {
	for _, p := range b.config.SSLProfiles {
		if p.MeshDir != "" && !b.elsewhere && !b.part {
			b.checkSiteIdentity(&p)
		}
	}
	for _, l := range b.config.Listeners {
		if l.AcceptEdges && (l.Role != RoleInterRouter || !b.hasMeshDir(l.SSLProfile)) {
			b.mistake(l.Pos, "acceptEdges needs role: inter-router and an sslProfile with meshDir; otherwise use a second listener with role: edge")
		}
		if l.MeshClients {
			b.checkMeshClients(&l)
		}
	}
	for _, c := range b.config.Connectors {
		if c.DiscoverSites && (!c.Role.BetweenRouters() || !b.hasMeshDir(cmp.Or(c.TunnelSSLProfile, c.SSLProfile))) {
			b.mistake(c.Pos, "discoverSites needs role: inter-router or edge, and an sslProfile with meshDir")
		}
	}
}

func (b *builder) checkMeshClients(l *Listener) {
	switch {
	case l.Role != RoleNormal || !l.RequireSSL || !b.hasMeshDir(l.SSLProfile):
		b.mistake(l.Pos, "meshClients needs role: normal, requireSsl: yes and an sslProfile with meshDir")
	case l.HTTP || l.SASLPlugin != "":
		b.mistake(l.Pos, "meshClients cannot be combined with http or saslPlugin; use a second listener for those")
	}
}

func (b *builder) checkSiteIdentity(p *SSLProfile) {
	cert, err := enroll.Dir(p.MeshDir).Certificate()
	if err != nil {
		return // reported by applyMeshDir
	}
	name, role := enroll.Identity(cert)
	if r := b.config.Router; r.ID != name || string(r.Mode) != role {
		b.mistake(p.Pos, "the certificate in meshDir is for the %s router %s, but this is the %s router %s; set mode: %[1]s and id: %[5]s, or invite the site again",
			role, quoted(name), r.Mode, quoted(r.ID), name)
	}
}
