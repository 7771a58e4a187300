package management

import (
	"strconv"
	"strings"

	"sluice/router/control/config"
)

func (d *Desk) configAddressKind() *kind {
	k := indexedKind("router.config.address", d.router.ConfigAddresses, func(id uint64) (config.Address, bool) {
		a, ok := d.router.ConfigAddress(id)
		a.Name, a.Prefix, a.Pattern = nameOr(a.Name, "address", id), strings.Trim(a.Prefix, "./"), strings.Trim(a.Pattern, "./")
		return a, ok
	}, func(a *config.Address) map[string]any {
		return configured("address", a, map[string]any{
			"fallback": a.Fallback, "distributionOmitted": a.DistributionOmitted,
			"wholeBytes": config.AMQPValue(a.WholeLimit()), "wholeBytesOmitted": a.WholeBytesOmitted(),
		})
	})
	k.named = func(name string) (string, bool) {
		id, ok := d.router.ConfigAddressNamed(name)
		if number, unnamed := strings.CutPrefix(name, "address/"); !ok && unnamed {
			n, err := strconv.ParseUint(number, 10, 32)
			a, known := d.router.ConfigAddress(n + 1)
			id, ok = n+1, err == nil && known && a.Name == ""
		}
		return identityOf(id), ok
	}
	k.create = d.createAddress
	k.remove = func(identity string) error { return d.router.DeleteAddress(numberOf(identity)) }
	return k
}

// createAddress makes an address entity. What one agent of Qpid Dispatch
// checks comes first, in its words.
func (d *Desk) createAddress(name string, a attributes) (string, error) {
	prefix, hasPrefix := a["prefix"].(string)
	pattern, hasPattern := a["pattern"].(string)
	switch {
	case hasPrefix && hasPattern:
		return "", badRequest("Cannot specify both a 'prefix' and a 'pattern' attribute")
	case !hasPrefix && !hasPattern:
		return "", badRequest("Either a 'prefix' or 'pattern' attribute must be provided")
	case hasPrefix && prefix == "":
		return "", badRequest("Prefix must be a non-empty string type")
	case hasPattern && pattern == "":
		return "", badRequest("Pattern must be a non-empty string type")
	case hasPrefix && strings.Trim(prefix, "./") == "":
		return "", badRequest("Prefix invalid - no tokens: it has only separators")
	case hasPattern && strings.Trim(pattern, "./") == "":
		return "", badRequest("Pattern invalid - no tokens: it has only separators")
	}
	for _, phase := range []string{"ingressPhase", "egressPhase"} {
		if n, ok := a[phase].(int64); ok && (n < 0 || n > 9) {
			return "", badRequest("Phase values must be between 0 and 9")
		}
	}
	if n, ok := a["priority"].(int64); ok && (n < 0 || n > 9) {
		if n != -1 {
			return "", badRequest("Priority value, if present, must be between 0 and QDR_MAX_PRIORITY (9), but is %d", n)
		}
		delete(a, "priority")
	}
	ingress, _ := a["ingressPhase"].(int64)
	egress, _ := a["egressPhase"].(int64)
	if a["enableFallback"] == true && (a["waypoint"] == true || ingress != 0 || egress != 0) {
		return "", badRequest("Fallback cannot be specified with waypoint or non-zero ingress and egress phases: leave out 'enableFallback', or all of 'waypoint', 'ingressPhase' and 'egressPhase'")
	}
	if name != "" {
		if _, taken := d.router.ConfigAddressNamed(name); taken {
			return "", badRequest("Name conflicts with an existing entity")
		}
	}
	c, err := d.load("address", a)
	if err != nil {
		return "", err
	}
	id, err := d.router.CreateAddress(c.Addresses[0])
	return identityOf(id), err
}
