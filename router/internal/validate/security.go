package validate

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"sluice/amqp/sasl"
	"sluice/router/control/config"
	"sluice/router/control/oauth"
	"sluice/router/control/store"
)

// mechanisms are the SASL mechanisms that the router implements.
var mechanisms = slices.Concat([]string{sasl.MechanismAnonymous, sasl.MechanismPlain, sasl.MechanismExternal}, sasl.ScramMechanisms, sasl.BearerMechanisms)

// checkListenerTLS refuses the settings with which a listener would skip a TLS check. RequireEncrypted and AuthenticatePeer
// need no such check: without the means to satisfy them, they refuse every client, and tests use that.
func (c checker) checkListenerTLS(tx *store.Tx, l *config.Listener) error {
	if l.RequireSSL && l.SSLProfile == "" {
		return errors.New("RequireSSL needs TLS; set SSLProfile")
	}
	lacksCertificate := func(p *store.Entity[config.SSLProfile]) bool { return p.Key == l.SSLProfile && p.Value.CertFile == "" }
	if l.RequireSSL && slices.ContainsFunc(c.store.SSLProfiles.Result(tx), lacksCertificate) {
		return fmt.Errorf("RequireSSL needs a certificate; set CertFile and PrivateKeyFile in the sslProfile %q", l.SSLProfile)
	}
	for _, name := range l.SASLMechanisms { // only the exact name makes TLS demand a client certificate
		if name != sasl.MechanismExternal && strings.Contains(strings.ToUpper(name), sasl.MechanismExternal) {
			return fmt.Errorf("SASLMechanisms has %q; give each mechanism as an element of its own, in upper case", name)
		}
	}
	return nil
}

func checkConnectorSecurity(c *config.Connector) error {
	switch {
	case c.TunnelHostname != "" && c.TunnelSSLProfile == "":
		return errors.New("TunnelHostname would not be verified; set TunnelSSLProfile")
	case c.SASLMechanisms != nil && !containsAny(c.SASLMechanisms, mechanisms):
		return fmt.Errorf("SASLMechanisms is %q; use some of %q, or nil for all", c.SASLMechanisms, mechanisms)
	case c.ExposesSecretTo(c.Host):
		return fmt.Errorf("the password or token could go to %s in clear text; set SSLProfile, or AllowInsecure if you trust the network", c.Address())
	}
	return nil
}

func containsAny(list, wanted []string) bool {
	return slices.ContainsFunc(list, func(item string) bool { return slices.Contains(wanted, item) })
}

// checkProfile requires the files that the loader derives from MeshDir. Without them, a site would trust the system's
// certificate authorities and ignore revocations.
func checkProfile(_ *store.Tx, p *config.SSLProfile) error {
	if p.MeshDir == "" {
		return nil
	}
	return errors.Join(checkSet("CACertFile", p.CACertFile), checkSet("CRLFile", p.CRLFile))
}

func checkAuthService(_ *store.Tx, s *config.AuthService) error {
	if s.ExposesSecrets() {
		return fmt.Errorf("the passwords of users would go to %s in clear text; set SSLProfile, or AllowInsecure if you trust the network", s.Address())
	}
	return checkSet("Port", s.Port)
}

// checkProvider refuses a provider with which no token would be valid.
func checkProvider(_ *store.Tx, p *config.OAuthProvider) error {
	switch {
	case p.Issuer == "" && p.JWKSURL == "":
		return missing("Issuer")
	case len(p.Audiences) == 0:
		return missing("Audiences")
	case p.Algorithms != nil && !containsAny(p.Algorithms, oauth.Algorithms):
		return fmt.Errorf("the Algorithms are %q; use some of %q, or nil for all", p.Algorithms, oauth.Algorithms)
	}
	return checkSet("UserClaim", p.UserClaim)
}

// maxRate is the highest value of maxMessagesPerSecond that a file can have.
const maxRate = 1_000_000_000

// checkVhost refuses a vhost or group that grants rights, but admits nobody because its limits were left at zero. A single
// zero limit can be a way to lock users out.
func (c checker) checkVhost(tx *store.Tx, v *config.Vhost) error {
	if !c.policy(tx).Enabled {
		return nil
	}
	for i := range v.Groups {
		g := &v.Groups[i]
		if g.MaxMessagesPerSecond < 0 || g.MaxMessagesPerSecond > maxRate {
			return fmt.Errorf("group %q has MaxMessagesPerSecond %d; use 1 to %d, or 0 for no limit", g.Name, g.MaxMessagesPerSecond, maxRate)
		}
		if len(g.Sources)+len(g.Targets) == 0 {
			continue
		}
		if err := checkGroup(v, g); err != nil {
			return fmt.Errorf("group %q %w", g.Name, err)
		}
	}
	return c.checkAccess(tx, func(after *config.Config) { after.Vhosts = values(c.store.Vhosts.Result(tx)) })
}

// checkAccess refuses a management request after which users could get around the policy. The loader checks that for files.
// A mesh configuration of an earlier release may already have such errors, so only new ones count.
// The function change makes the request's change in a copy of the running rules.
func (c checker) checkAccess(tx *store.Tx, change func(*config.Config)) error {
	if tx.File != nil || !c.policy(tx).Enabled {
		return nil
	}
	before := c.store.AccessRules()
	after := *before
	change(&after)
	found := after.UnsafeAccess()
	if len(found) == 0 {
		return nil
	}
	known := before.UnsafeAccess()
	for _, p := range found {
		if !slices.ContainsFunc(known, func(old config.Problem) bool { return old.Text == p.Text }) {
			return errors.New(p.Text)
		}
	}
	return nil
}

func values[T any](entities []*store.Entity[T]) (list []T) {
	for _, e := range entities {
		list = append(list, e.Value)
	}
	return list
}

func checkGroup(v *config.Vhost, g *config.Group) error {
	bothZero := func(a, b int) bool { return a == 0 && b == 0 }
	usesVhostLimits := g.PerUser < 0 && g.PerHost < 0
	vhostForgotten := bothZero(v.PerUser, v.PerHost) && (v.MaxConnections == 0 || usesVhostLimits)
	switch {
	case handBuilt(g.Pos) && bothZero(g.MaxSenders, g.MaxReceivers):
		return errors.New("allows no link, because MaxSenders and MaxReceivers are 0; set them to the most links of a connection")
	case g.Name == config.ConnectorGroup: // connectors are not admitted or counted
		return nil
	case handBuilt(v.Pos) && vhostForgotten:
		return errors.New("admits nobody; set MaxConnections, PerUser and PerHost of the vhost, whose default in a file is 65535")
	case handBuilt(g.Pos) && bothZero(g.PerUser, g.PerHost):
		return errors.New("admits nobody, because PerUser and PerHost are 0; use -1 for the limits of the vhost")
	case handBuilt(g.Pos) && len(g.RemoteHosts) == 0:
		return errors.New(`admits nobody, because RemoteHosts is empty; use "*" for all hosts`)
	}
	return nil
}
