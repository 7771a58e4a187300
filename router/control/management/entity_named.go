package management

import (
	"strings"

	"sluice/router/control/config"
)

func (d *Desk) sslProfileKind() *kind {
	return namedKind(d, "sslProfile", d.router.SSLProfiles, d.router.SSLProfile, func(p *config.SSLProfile) string { return p.Name },
		func(c *config.Config) error { return d.router.CreateSSLProfile(c.SSLProfiles[0]) }, d.router.DeleteSSLProfile)
}

func (d *Desk) authServiceKind() *kind {
	return namedKind(d, "authServicePlugin", d.router.AuthServices, d.router.AuthService, func(s *config.AuthService) string { return s.Name },
		func(c *config.Config) error { return d.router.CreateAuthService(c.AuthServices[0]) }, d.router.DeleteAuthService)
}

// namedKind is a kind of configuration entities with the identity SECTION/NAME.
func namedKind[T any](d *Desk, section string, all func() []T, get func(name string) (T, bool), nameOf func(*T) string,
	create func(*config.Config) error, remove func(name string) error) *kind {
	prefix := section + "/"
	values := func(e *T) map[string]any { return configured(section, e, nil) }
	k := listedKind(section, all, func(e *T) string { return prefix + nameOf(e) }, values)
	lookUp(k, prefixed(prefix, get), values)
	k.named = func(name string) (string, bool) { return prefix + name, true }
	k.create = func(name string, a attributes) (string, error) {
		if name == "" {
			return "", badRequest("Missing required attribute 'name'")
		}
		if _, taken := get(name); taken {
			return "", duplicate(section, name, prefix+name)
		}
		c, err := d.load(section, a)
		if err != nil {
			return "", err
		}
		return prefix + name, create(c)
	}
	k.remove = func(identity string) error { return remove(strings.TrimPrefix(identity, prefix)) }
	return k
}

func duplicate(kind, name, existing string) *Status {
	return badRequest("adding %s '%s' duplicates unique attribute 'name' from existing '%s': use another name", kind, brief(name), existing)
}
