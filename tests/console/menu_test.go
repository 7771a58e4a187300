package console

import (
	"fmt"
	"testing"

	"sluice/tests/harness"
	"sluice/tests/harness/browser"
)

// Every view's URL selects its entry of the menu, and its tab.
func TestURLs(t *testing.T) {
	b := browser.Open(t, page(harness.Start(t, harness.Listeners("authenticatePeer: no"))))
	b.WaitFor("No problems found")
	for path, want := range map[string]string{
		"problems":          "Overview",
		"addresses/orders":  "Addresses",
		"subscriptions":     "Subscriptions",
		"trace":             "Trace",
		"tap":               "Tap",
		"find":              "Find",
		"mesh":              "Mesh",
		"router/test":       "Mesh",
		"connections":       "Connections",
		"connection/test/1": "Connections",
		"links":             "Links",
		"refusals":          "Refusals",
		"rules":             "Configuration,Address rules",
		"linkroutes":        "Configuration,Link routes",
		"autolinks":         "Configuration,Auto-links",
		"users":             "Configuration,Users",
		"permissions":       "Configuration,Permissions",
		"certificates":      "Configuration,Certificates",
		"log":               "Log",
		"guide":             "Guide",
	} {
		browser.Evaluate[string](b, fmt.Sprintf("location.hash = %q", "#/"+path))
		const selected = "[...document.querySelectorAll('[aria-current]')].map((a) => a.innerText).join()"
		if !harness.Eventually(browser.Patience, func() bool { return browser.Evaluate[string](b, selected) == want }) {
			t.Errorf("#/%s selects %q, want %q", path, browser.Evaluate[string](b, selected), want)
		}
		b.WaitGone("Loading…")
	}
}
