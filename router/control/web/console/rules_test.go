package console

import (
	"regexp"
	"slices"
	"testing"

	"sluice/router/control/schema"
)

func TestRulesViewReadsEveryAddressSetting(t *testing.T) {
	omitted := []string{
		"name", "ingressPhase", "egressPhase", "waitingLowBytes", "waitingLowCount", "stallTimeoutSeconds", "keepSubscriptionSeconds",
		"selector", "clientId",
	}
	source, err := content.ReadFile("page/views/rules.js")
	if err != nil {
		t.Fatal(err)
	}
	for _, a := range schema.ByFileName("address").Attributes {
		read := regexp.MustCompile(`\br\.` + a.Name + `\b`).Match(source)
		if a.Settable() && read == slices.Contains(omitted, a.Name) {
			t.Errorf("%s must either be shown by page/views/rules.js, or be listed here as omitted", a.Name)
		}
	}
}
