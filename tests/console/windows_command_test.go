package console

import (
	"fmt"
	"testing"

	"sluice/tests/harness"
	"sluice/tests/harness/browser"
)

// On Windows, a suggested command has no text that only a Unix shell's quotes would have made harmless.
func TestCommandsOnWindows(t *testing.T) {
	b := browser.Open(t, page(harness.Start(t, harness.Listeners("authenticatePeer: no"))))
	b.WaitFor("No problems found")
	const script = `Object.defineProperty(navigator, "userAgent", { value: %q, configurable: true }), window.shown = "",
		import("/console/problems.js").then(async ({ findProblems }) => {
			const roster = { changed: () => false, silent: () => [] };
			const each = ([router]) => [router.id === "A" ? { router, result: [{ command: %q }] } : { router, error: new Error("no triage") }];
			const page = { routers: [{ id: "A" }], management: { roster, each } };
			await findProblems(page);
			window.shown = page.problems[0].command;
		}), true`
	for _, test := range []struct{ system, command, want string }{
		{"Linux", `close 5 --edge 'a&b'`, `close 5 --edge 'a&b'`},
		{"Windows NT 10.0", `close 5 --edge north`, `close 5 --edge north`},
		{"Windows NT 10.0", `close 5 --edge 'a&b'`, `close 5 --edge ?`},
		{"Windows NT 10.0", `close 5 --edge 'it'\''s&b' -a`, `close 5 --edge ? -a`},
		{"Windows NT 10.0", `close 5 --edge $'a\x0a&b'`, `close 5 --edge ?`},
		{"Windows NT 10.0", `links 'a&b' --router 'c&d'`, `links ? --router ?`},
		{"Windows NT 10.0", `close 5 --edge %PATH%`, `close 5 --edge ?PATH?`},
		{"Windows NT 10.0", `close 5 --edge "it's&b"`, `close 5 --edge "it's&b"`},
	} {
		browser.Evaluate[bool](b, fmt.Sprintf(script, test.system, test.command))
		harness.Eventually(browser.Patience, func() bool { return browser.Evaluate[string](b, "window.shown") != "" })
		if got := browser.Evaluate[string](b, "window.shown"); got != test.want {
			t.Errorf("%s on %s is shown as %s, want %s", test.command, test.system, got, test.want)
		}
	}
}
