package console

import (
	"fmt"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"sluice/tests/harness"
	"sluice/tests/harness/browser"
	"sluice/tests/harness/rig"
	"sluice/tests/raw"
)

const (
	searchValue = "document.querySelector('input[type=search]')?.value"
	firstCell   = "document.querySelector('tbody td')?.innerText"
)

// waitValue waits until an expression in the page has a value.
func waitValue(t *testing.T, b *browser.Page, expression string, want any) {
	t.Helper()
	var got string
	if !harness.Eventually(browser.Patience, func() bool {
		got = browser.Evaluate[string](b, "String("+expression+")")
		return got == fmt.Sprint(want)
	}) {
		t.Fatalf("%s is %q, want %q:\n%s", expression, got, fmt.Sprint(want), b.Text())
	}
}

// execute runs statements in the page.
func execute(b *browser.Page, statements string) {
	browser.Evaluate[bool](b, "{"+statements+"}; true")
}

// openView follows a link to a view, such as "addresses/orders".
func openView(b *browser.Page, path string) {
	execute(b, fmt.Sprintf("location.hash = %q", "#/"+path))
	b.WaitGone("Loading…")
}

// replaceSearch types a search over the one in the field.
func replaceSearch(b *browser.Page, text string) {
	execute(b, "const field = document.querySelector('input[type=search]'); field.focus(); field.select()")
	b.Do(chromedp.KeyEvent(text))
}

// inBothLayouts runs a subtest at desktop width and at phone width.
func inBothLayouts(t *testing.T, url string, test func(t *testing.T, b *browser.Page, layout string)) {
	for layout, width := range map[string]int64{"desktop": 1280, "phone": 360} {
		t.Run(layout, func(t *testing.T) {
			b := browser.Open(t, url)
			b.Do(chromedp.EmulateViewport(width, 740))
			test(t, b, layout)
		})
	}
}

// withTills starts a router with the clients till-000, till-001 and so on. Each subscribes to the topic of its name.
func withTills(t *testing.T, n int) *harness.Binary {
	r := harness.Start(t, harness.Listeners("authenticatePeer: no")+"address {\n prefix: shop\n distribution: topic\n}\n")
	for i := range n {
		name := fmt.Sprintf("till-%03d", i)
		rig.Receiver(t, rig.Dial(t, r.Addr(), raw.Options{Container: name}).MustSession(), "shop/"+name+"/*", raw.ReceiverOptions{Credit: 1})
	}
	return r
}

// sortBy sorts the first table as a user would: by its head, or on a phone by the list above it.
func sortBy(t *testing.T, b *browser.Page, layout, column string) {
	t.Helper()
	if layout == "desktop" {
		execute(b, fmt.Sprintf("[...document.querySelectorAll('th button')].find((e) => e.innerText === %q).click()", column))
		return
	}
	waitValue(t, b, "document.querySelector('.sort select').checkVisibility()", true)
	execute(b, fmt.Sprintf("const list = document.querySelector('.sort select'); list.value = %q; list.dispatchEvent(new Event('change'))", column))
}

func TestListsSurviveReloadAndBack(t *testing.T) {
	inBothLayouts(t, page(withTills(t, 70)), func(t *testing.T, b *browser.Page, layout string) {
		b.WaitFor("No problems found")
		for _, list := range []struct{ view, column, first string }{
			{"connections", "Peer", "till-069"},
			{"addresses", "Address", "shop/till-069/*"},
			{"links", "Client", "till-069"},
			{"subscriptions", "Subscriber", "shop/till-069/*"},
		} {
			openView(b, list.view)
			replaceSearch(b, "till")
			b.WaitFor("50 of 70 rows are shown")
			sortBy(t, b, layout, list.column)
			if list.view != "connections" { // which begins with this column
				sortBy(t, b, layout, list.column)
			}
			b.Click("Show more")
			execute(b, "scrollTo(0, 1500)")
			unchanged := func() {
				t.Helper()
				waitValue(t, b, searchValue, "till")
				waitValue(t, b, firstCell, list.first)
				waitValue(t, b, "document.querySelectorAll('tbody tr').length", 70)
				waitValue(t, b, "scrollY", 1500)
			}
			unchanged()
			b.Do(chromedp.Reload())
			unchanged()
			openView(b, "guide/clients")
			waitValue(t, b, "scrollY", 0)
			execute(b, "history.back()")
			unchanged()
		}
		openView(b, "connections") // a link keeps the search, but leads to the top
		waitValue(t, b, searchValue, "till")
		waitValue(t, b, "scrollY", 0)
		b.Picture("sorted-" + layout)
		openView(b, "connections/anonymous")
		waitValue(t, b, searchValue, "")

		openView(b, "log")
		execute(b, "const list = document.querySelector('.row select'); list.value = 'error'; list.dispatchEvent(new Event('change'))")
		b.Do(chromedp.Reload())
		waitValue(t, b, "document.querySelector('.row select')?.value", "error")
	})
}

func TestGuideSurvivesReloadAndBack(t *testing.T) {
	r := harness.Start(t, harness.Listeners("authenticatePeer: no"))
	inBothLayouts(t, page(r)+"#/guide/monitoring/prometheus", func(t *testing.T, b *browser.Page, _ string) {
		const heading = "Math.abs(Math.round(document.getElementById('prometheus')?.getBoundingClientRect().top))"
		waitValue(t, b, heading, 0) // although pictures are above it
		execute(b, "scrollBy(0, 300)")
		b.Do(chromedp.Reload())
		waitValue(t, b, heading, 300)

		openView(b, "guide")
		replaceSearch(b, "dead letter")
		b.Click("Work queues: Dead letters")
		waitValue(t, b, "Boolean(document.getElementById('dead-letters'))", true)
		waitValue(t, b, searchValue, "")
		for _, comeBack := range []func(){func() { execute(b, "history.back()") }, func() { b.Do(chromedp.Reload()) }} {
			comeBack()
			waitValue(t, b, searchValue, "dead letter")
			b.WaitFor("Work queues: Dead letters")
		}
		execute(b, "history.back()")
		waitValue(t, b, heading, 300)

		// A result that leads to the open section ends the search as well.
		openView(b, "guide/work-queues/dead-letters")
		replaceSearch(b, "dlq")
		b.Click("Work queues: Dead letters")
		waitValue(t, b, searchValue, "")
		waitValue(t, b, "Math.abs(Math.round(document.getElementById('dead-letters')?.getBoundingClientRect().top))", 0)
	})
}

func TestSkipLink(t *testing.T) {
	inBothLayouts(t, page(withTills(t, 1))+"#/connections", func(t *testing.T, b *browser.Page, layout string) {
		b.WaitFor("till-000")
		b.Do(chromedp.KeyEvent("\t"))
		waitValue(t, b, "document.activeElement.innerText", "Skip to the content")
		b.Picture("skip-" + layout)
		b.Do(chromedp.KeyEvent("\r"), chromedp.KeyEvent("\t"))
		waitValue(t, b, "document.activeElement.ariaLabel", "Search connections")
		waitValue(t, b, "location.hash", "#/connections")
	})
}

func TestNoticesAndQuestionsStayOnTheirPage(t *testing.T) {
	r := withTills(t, 40)
	inBothLayouts(t, page(r), func(t *testing.T, b *browser.Page, layout string) {
		rig.Dial(t, r.Addr(), raw.Options{Container: "visitor"})
		b.WaitFor("No problems found")
		openView(b, "connections")
		b.WaitFor("visitor")
		const closeLast = "const button = [...document.querySelectorAll('td button')].at(-1); button.scrollIntoView(); button.click()"
		execute(b, closeLast)
		b.WaitFor("Close the connection of visitor?")
		execute(b, "history.back()")
		b.WaitGone("Close the connection of")

		execute(b, "history.forward()")
		b.WaitFor("visitor")
		execute(b, closeLast)
		b.Click("Close it")
		waitNotice(t, b, "The connection of visitor is closed.")
		waitValue(t, b, "scrollY > 0 && document.getElementById('state').getBoundingClientRect().top", 0)
		b.Picture("notice-" + layout)
		openView(b, "links")
		if text := b.Text(); strings.Contains(text, "is closed") {
			t.Errorf("the notice has followed:\n%s", text)
		}
	})
}

func TestBackLinksKeepTheSearch(t *testing.T) {
	b := browser.Open(t, page(withTills(t, 3)))
	b.WaitFor("No problems found")
	for _, list := range []struct{ view, row, back string }{
		{"connections", "till-001", "← All connections"},
		{"addresses", "shop/till-001", "← All addresses"},
	} {
		openView(b, list.view)
		replaceSearch(b, "001")
		b.Click(list.row)
		b.Click(list.back)
		waitValue(t, b, searchValue, "001")
	}
}

func TestMenuWhileDisconnected(t *testing.T) {
	m := harness.StartMesh(t, harness.Line(1))
	b := browser.Open(t, page(m.Router("A"))+"#/mesh")
	b.WaitFor("A\tconnected")
	m.Router("A").Kill()
	b.WaitFor("Not connected")
	b.Click("Kind") // sorts the rows that the page still has
	waitValue(t, b, "document.querySelector('th[aria-sort]').innerText", "Kind")
	b.Click("Links")
	b.WaitFor("Links: this page loads when the router answers again.", "Not connected")
	waitValue(t, b, "document.querySelector('nav [aria-current]').innerText", "Links")
	m.Start("A")
	b.WaitFor("A client has one link")
}
