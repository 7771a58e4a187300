package console

import (
	"fmt"
	"testing"

	"sluice/tests/harness"
	"sluice/tests/harness/browser"
)

// reportProblems has the page find n problems at its router, each of another address.
func reportProblems(b *browser.Page, n int) {
	browser.Evaluate[bool](b, fmt.Sprintf(`import("/console/management.js").then(({ Management: { prototype } }) => {
		const query = prototype.query;
		prototype.query = async function (router, type, ...rest) {
			if (type !== "problem") return query.call(this, router, type, ...rest);
			return Array.from({ length: %d }, (_, i) => ({
				identity: "problem/" + i, kind: "full-address", critical: false, rank: 18, since: 1800000000 - i, cause: "backlog/orders/" + i,
				subject: "orders/" + i, address: "orders/" + i, heading: "Address orders/" + i + " is full", text: "about " + i,
			}));
		};
	}), true`, n))
}

func TestThousandsOfProblemReports(t *testing.T) {
	b := browser.Open(t, page(harness.Start(t, harness.Listeners("authenticatePeer: no"))))
	b.WaitFor("No problems found")
	reportProblems(b, 2500)
	b.WaitFor("1 problem", "Address orders/2499 is full", `2499 more of this kind, such as "orders/2498", "orders/2497", "orders/2496".`)
	reportProblems(b, 5000)
	b.WaitFor("1 problem", "more problem reports are not shown", "more of this kind")
	browser.Evaluate[string](b, `location.hash = "#/addresses/orders%2F7"`)
	b.WaitFor("Address orders/7 is full", "more problem reports are not shown")
}

func TestProblemReportsKeepToMaxMessageSize(t *testing.T) {
	const policy = `policy {
 enableVhostPolicy: yes
 maxMessageSize: 2000
}
vhost {
 hostname: $default
 allowUnknownUser: yes
 groups: {"$default": {"remoteHosts": "*", "targets": "$management", "allowDynamicSource": true}}
}
`
	b := browser.Open(t, page(harness.Start(t, harness.Listeners("authenticatePeer: no")+policy)))
	b.WaitFor("No problems found")
	reportProblems(b, 100)
	b.WaitFor("1 problem", "more problem reports are not shown", "more of this kind")
}

func TestFailedTriageIsNoAllClear(t *testing.T) {
	b := browser.Open(t, page(harness.Start(t, harness.Listeners("authenticatePeer: no"))))
	b.WaitFor("No problems found")
	browser.Evaluate[bool](b, `import("/console/management.js").then(({ Management: { prototype } }) => {
		const request = prototype.request;
		prototype.request = function (router, application, body) {
			if (application.operation === "GET-PROBLEM-GROUPS") return request.call(this, router, application, {});
			if (window.failQueries && application.entityType?.endsWith(".problem")) return Promise.reject(new Error("refused"));
			return request.call(this, router, application, body);
		};
	}), window.failQueries = true`)
	b.WaitFor("Not all routers answer")
	reportProblems(b, 60)
	b.WaitFor("60 problem reports", "could not be sorted and grouped by cause: 'reports' must be a list", "Address orders/49 is full")
	browser.Evaluate[string](b, `location.hash = "#/addresses/orders%2F59"`)
	b.WaitFor("Address orders/59 is full", "could not be sorted and grouped by cause")
}
