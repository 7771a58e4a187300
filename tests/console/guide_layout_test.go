package console

import (
	"fmt"
	"testing"

	"sluice/tests/harness"
	"sluice/tests/harness/browser"
)

func TestGuideSections(t *testing.T) {
	b := browser.Open(t, page(harness.Start(t, harness.Listeners("authenticatePeer: no")))+"#/guide/work-queues")
	b.WaitFor("Work queues\nWhen a job is accepted\nQueues without a worker")
	checkFit(t, b, "guide-sections")
	b.Click("A single active worker")
	const inSight = "document.getElementById('a-single-active-worker')?.getBoundingClientRect().top < innerHeight"
	if !harness.Eventually(browser.Patience, func() bool { return browser.Evaluate[bool](b, inSight) }) {
		t.Error("the link does not lead to its section")
	}
	browser.Evaluate[string](b, `location.hash = "#/guide/first-messages"`)
	b.WaitFor("First messages\n")
	if browser.Evaluate[bool](b, "Boolean(document.querySelector('.sections'))") {
		t.Error("a short chapter has a list of its sections")
	}
}

func TestGuideDiagrams(t *testing.T) {
	b := browser.Open(t, page(harness.Start(t, harness.Listeners("authenticatePeer: no"))))
	for chapter, label := range map[string]string{
		"work-queues": "HELD by a worker", "delivery": "not sent yet", "access": `may "till" send`,
		"brokers": "producer 1", "sites": "other machines      site", "flow-control": "1. session",
	} {
		browser.Evaluate[string](b, fmt.Sprintf("location.hash = %q", "#/guide/"+chapter))
		b.WaitFor(label)
		if !browser.Evaluate[bool](b, "Boolean(document.querySelector('.diagram'))") {
			t.Errorf("%s has no diagram", chapter)
		}
		if browser.Evaluate[bool](b, `Boolean(document.querySelector('[data-title*="]("]'))`) {
			t.Errorf("%s has Markdown in the label that a phone shows for a table cell", chapter)
		}
		checkFit(t, b, "guide-"+chapter)
	}
}
