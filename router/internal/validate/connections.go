package validate

import (
	"errors"
	"fmt"
	"math"

	"sluice/router/control/config"
	"sluice/router/control/store"
)

func (c checker) checkListener(tx *store.Tx, l *config.Listener) error {
	if err := c.checkListenerTLS(tx, l); err != nil {
		return err
	}
	if l.OpenByOmission() {
		waiver := "AllowInsecure"
		if l.AllowInsecure { // beside a way to log in, it waives only TLS
			waiver = "DeclaredOpen"
		}
		return fmt.Errorf("anyone who can reach %s could connect without a login; set AuthenticatePeer, or %s if this is intended", l.Address(), waiver)
	}
	if secrets := l.ExposedSecrets(); secrets != "" {
		return fmt.Errorf("clients would send their %s to %s in clear text; set SSLProfile, or AllowInsecure if you trust the network", secrets, l.Address())
	}
	if err := c.checkAccess(tx, func(after *config.Config) { after.Listeners = values(c.store.Listeners.Result(tx)) }); err != nil {
		return err
	}
	if l.HandshakeTimeout < 0 {
		return fmt.Errorf("HandshakeTimeout is %v; use a positive duration, or 0 for the default", l.HandshakeTimeout)
	}
	if err := checkDuration("HandshakeTimeout", l.HandshakeTimeout); err != nil {
		return err
	}
	if !l.TakesAMQP() {
		return nil
	}
	if err := c.checkEndpoint(l.Role, &l.Limits, l.Cost); err != nil {
		return err
	}
	return checkPolicy(c.policy(tx))
}

// checkPolicy checks the policy of a router that has a listener for AMQP. A file can set the limit to zero on purpose.
func checkPolicy(p *config.Policy) error {
	if handBuilt(p.Pos) && p.MaxConnections < 1 {
		return fmt.Errorf("nobody can connect, because Policy.MaxConnections is %d; begin with config.DefaultPolicy()", p.MaxConnections)
	}
	return nil
}

func (c checker) checkConnector(_ *store.Tx, cn *config.Connector) error {
	if err := c.checkEndpoint(cn.Role, &cn.Limits, cn.Cost); err != nil {
		return err
	}
	return errors.Join(checkSet("Port", cn.Port), checkConnectorSecurity(cn))
}

func checkProxy(_ *store.Tx, p *config.ProxyProfile) error {
	if p.ExposesPassword() {
		return fmt.Errorf("the password would go to the proxy %s in clear text; set SSLProfile, or AllowInsecure if you trust the network", p.Address())
	}
	return checkSet("Port", p.Port)
}

// checkEndpoint checks the fields that listeners and connectors have in common.
func (c checker) checkEndpoint(role config.Role, limits *config.Limits, cost int) error {
	if err := c.checkRole(role); err != nil {
		return err
	}
	if role == config.RoleInterRouter && cost > math.MaxInt32 {
		return fmt.Errorf("the Cost is %d; use at most %d", cost, math.MaxInt32)
	}
	return checkLimits(role, limits)
}

func (c checker) checkRole(role config.Role) error {
	var needs string
	switch {
	case role == "":
		return missing("Role")
	case role == config.RoleInterRouter && c.mode != config.Interior:
		needs = "interior"
	case role == config.RoleEdge && c.mode != config.Interior && c.mode != config.EdgeMode:
		needs = "interior or edge"
	default:
		return checkChoice("Role", role, config.RoleNormal, config.RoleRouteContainer, config.RoleInterRouter, config.RoleEdge)
	}
	return fmt.Errorf("the role %s needs a router with the mode %s, but this router runs with the mode %q; start it with the other mode", role, needs, c.mode)
}

// checkLimits refuses limits that were forgotten altogether, which suggests that other defaults are missing too, and limits
// with which a connection would get or give no credit. A connection to a broker needs no limits for its link routes.
func checkLimits(role config.Role, l *config.Limits) error {
	forgotten := l.LinkCapacity == 0 && l.LinkBytes == 0 && l.OutgoingHigh == 0
	switch {
	case forgotten && role != config.RoleRouteContainer:
		return missing("Limits")
	case role.BetweenRouters() && (l.LinkCapacity < 0 || l.LinkCapacity > math.MaxInt32):
		return fmt.Errorf("Limits.LinkCapacity is %d; use 1 to %d", l.LinkCapacity, math.MaxInt32)
	case l.LinkBytes < 0:
		return fmt.Errorf("Limits.LinkBytes is %d; use a positive number of bytes", l.LinkBytes)
	case l.OutgoingHigh < 0:
		return fmt.Errorf("Limits.OutgoingHigh is %d; use a positive number of bytes", l.OutgoingHigh)
	}
	return errors.Join(
		checkDuration("Limits.IdleTimeout", l.IdleTimeout),
		checkChoice("Limits.StripAnnotations", l.StripAnnotations, config.StripIn, config.StripOut, config.StripBoth, config.StripNone),
	)
}
