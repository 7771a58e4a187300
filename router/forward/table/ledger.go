package table

import (
	"strings"

	"sluice/router/address"
	"sluice/router/address/subscription"
)

// accountedName is the name of an address in the ledger, which is the one that clients know. It is empty for the
// routers' own addresses.
func accountedName(text string) string {
	const scheme = "amqp:/"
	name := address.Trim(text)
	if spec, hidden := subscription.Parse(name); hidden {
		return spec.Public()
	}
	switch {
	case name == address.Management, strings.HasPrefix(name, "_$"):
		return ""
	case strings.HasPrefix(name, "_") && strings.HasSuffix(name, "/"+address.Management):
		return ""
	case !address.IsReply(name):
		return name
	case len(text) == len(scheme)+len(name) && strings.HasPrefix(text, scheme):
		return text
	}
	return scheme + name
}
