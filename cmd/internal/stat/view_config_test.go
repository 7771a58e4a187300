package stat

import (
	"slices"
	"testing"

	"sluice/router/control/schema"
)

func TestEveryAddressSettingHasAColumn(t *testing.T) {
	omitted := []string{"enableFallback", "stallTimeoutSeconds", "keepSubscriptionSeconds", "selector", "clientId"}
	read := slices.Clone(configAddresses.names)
	for _, c := range configAddresses.columns {
		read = append(read, c.needs...)
	}
	for _, a := range schema.ByFileName("address").Attributes {
		if a.Settable() && slices.Contains(read, a.Name) == slices.Contains(omitted, a.Name) {
			t.Errorf("%s must either have a column in configAddresses (view_config.go), or be listed here as omitted", a.Name)
		}
	}
}
