package uplink

import (
	"strconv"

	"sluice/router/forward/precedence"
)

// trackClaim reports whether a tracking message has the claims of precedence for a queue, and applies it if so.
func (u *Uplink) trackClaim(key string) bool {
	address, claim := precedence.ParseKey(key)
	if address != "" {
		u.Table.Precedence.Set(address, u.claimHolder(), claim)
	}
	return address != ""
}

// claimHolder names the uplink in the register of claims. Two uplinks may lead to the same router.
func (u *Uplink) claimHolder() string { return strconv.FormatUint(u.ID, 10) }
