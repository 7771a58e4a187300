package console

import (
	"testing"

	"github.com/chromedp/chromedp"

	"sluice/tests/harness"
	"sluice/tests/harness/browser"
)

func TestFailedRequestIsForgotten(t *testing.T) {
	b := browser.Open(t, page(harness.Start(t, harness.Listeners("authenticatePeer: no"))))
	b.WaitFor("No problems found")
	browser.Evaluate[bool](b, `import("/console/management.js").then(async ({ Management }) => {
		const m = await Management.open({});
		m.senders.set("$management", { send: async () => ({ outcome: "released" }) });
		const failure = await m.log({ id: m.self }, 1).catch((err) => err.message);
		m.connection.close();
		document.body.append(failure + "; pending requests: " + m.waiting.size);
	}), true`)
	b.WaitFor("cannot be reached; pending requests: 0")
}

// Router B has discarded messages earlier. If it is missing from the first count, these must not be taken for the test message.
func TestResultOfATestMessageNeedsAllRouters(t *testing.T) {
	b := browser.Open(t, page(harness.Start(t, harness.Listeners("authenticatePeer: no"))))
	b.WaitFor("No problems found")
	browser.Evaluate[bool](b, `import("/console/views/sent.js").then(async ({ countOutcomes, describeOutcome }) => {
		const B = { id: "B" };
		const pageWith = (entities, missing, schema) => ({ routers: [B], management: {
			everywhere: async () => ({ entities, missing }), each: async (routers) => routers.map(() => schema),
		} });
		const silent = pageWith([], ["B"], { error: new Error() }), dispatch = pageWith([], ["B"], {});
		const answering = pageWith([{ router: B, discarded: 7 }], []), disconnected = { management: null };
		for (const [name, [first, second]] of Object.entries({ silent: [silent, answering], dispatch: [dispatch, dispatch], lost: [answering, disconnected] })) {
			document.body.append(name + ": " + await describeOutcome(second, "q", { outcome: "accepted" }, await countOutcomes(first, "q"), 1) + "|");
		}
	}), true`)
	const accepted, unknown = "The message was accepted after 1 ms.", " Not all routers answer, so this page cannot check what became of it."
	b.WaitFor("silent: "+accepted+unknown+"|", "dispatch: "+accepted+"|", "lost: "+accepted+unknown+"|")
}

// A proxy's error does not mean that the guide lacks a chapter or a word.
func TestGuideRecoversFromAnHTTPError(t *testing.T) {
	b := browser.Open(t, page(harness.Start(t, harness.Listeners("authenticatePeer: no")))+"#/guide")
	b.WaitFor("The sluice guide")
	const breakProxy = `window.realFetch ??= fetch, window.fetch = async () => new Response("", { status: 502 }), true`
	const repairProxy = `window.fetch = realFetch, document.dispatchEvent(new Event("visibilitychange"))` // the event reloads the view
	browser.Evaluate[bool](b, breakProxy)
	b.Do(chromedp.SendKeys("input[type=search]", "qqqqzzzz"))
	b.WaitFor("The router does not answer.")
	browser.Evaluate[bool](b, repairProxy)
	b.WaitFor("Nothing in the guide matches")

	browser.Evaluate[bool](b, breakProxy)
	browser.Evaluate[string](b, `location.hash = "#/guide/clients"`)
	b.WaitFor("The guide cannot be loaded: HTTP status 502.")
	browser.Evaluate[bool](b, repairProxy)
	b.WaitFor("hello from C++")
}
