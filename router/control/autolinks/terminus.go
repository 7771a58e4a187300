package autolinks

import (
	"strings"

	"sluice/amqp"
	"sluice/amqp/frames"
	"sluice/amqp/transport"
	"sluice/router/control/config"
	"sluice/router/wire/qd"
)

// durabilities are the values of terminus-durability (§3.5.5).
var durabilities = map[string]uint32{"configuration": 1, "unsettled-state": 2}

// attachFrame returns the attach of an auto-link, with the terminus that it asks of the container.
func attachFrame(cfg *config.AutoLink, router string, kind nodeKind) (attach *frames.Attach, err error) {
	var capabilities []amqp.Symbol
	for c := range strings.FieldsFuncSeq(cfg.Capabilities, func(r rune) bool { return r == ',' }) {
		capabilities = append(capabilities, amqp.Symbol(c))
	}
	if kind == nodeQueue {
		capabilities = append(capabilities, capQueue)
	}
	attach = qd.Attach(amqp.RoleSender, "", "")
	durable := durabilities[cfg.Durability]
	expiry := transport.Expiry
	if durable != 0 {
		// The container finds the terminus again by the name of the link (§2.6.1).
		attach.Name = router + "/" + cfg.Key()
		expiry = "never"
	}
	if !cfg.In {
		t := attach.Target.Target
		t.Address = cfg.At()
		t.Capabilities = capabilities
		t.Durable = durable
		t.ExpiryPolicy = expiry
		return attach, nil
	}
	attach.Role = amqp.RoleReceiver
	s := attach.Source
	s.Address = cfg.At()
	s.Capabilities = capabilities
	s.Durable = durable
	s.ExpiryPolicy = expiry
	s.Filter, err = cfg.FilterSet()
	return attach, err
}
