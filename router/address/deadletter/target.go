package deadletter

import (
	"strings"

	"sluice/router/address"
	"sluice/router/address/reserved"
	"sluice/router/address/subscription"
)

// MaxChain is how many dead-letter addresses a job passes at most. Management can make a loop that no check has seen.
const MaxChain = 8

// Target returns the address that a deadLetterAddress setting means for the queues of a tenant. The result always belongs
// to that tenant. The argument tenant ends in a slash, or is empty for none. Target returns false unless the setting names
// one ordinary address.
func Target(setting, tenant string) (address.Address, bool) {
	name := address.Parse(setting, address.Identity{})
	_, hidden := subscription.Parse(name.Text)
	if name.Text == "" || reserved.Name(name) || hidden || subscription.IsPattern(name.Text) || address.Ambiguous(setting) {
		return name, false
	}
	if !strings.HasPrefix(name.Text, tenant) {
		name.Text = tenant + name.Text
	}
	return name, true
}
