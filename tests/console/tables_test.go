package console

import (
	"fmt"
	"net/url"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"sluice/router/control/enroll"
	"sluice/tests/harness"
	"sluice/tests/harness/browser"
	"sluice/tests/harness/rig"
	"sluice/tests/raw"
)

const rowCount = "document.querySelector('main .scroll + p, main div > p.quiet')?.innerText"

func TestSearchFindsWhatARowShows(t *testing.T) {
	r := harness.Start(t, harness.Listeners("authenticatePeer: no")+"address {\n prefix: jobs\n workQueue: yes\n singleActive: yes\n}\n")
	s := rig.Session(t, r.Addr())
	for _, address := range []string{"jobs", "orders", "till.2"} {
		rig.Receiver(t, s, address, raw.ReceiverOptions{Credit: 1})
	}
	inBothLayouts(t, page(r)+"#/addresses", func(t *testing.T, b *browser.Page, layout string) {
		b.WaitFor("till.2")
		for _, c := range []struct{ search, want string }{
			{"idle", "3 of 3 rows match."},
			{"Balanced", "2 of 3 rows match."},
			{"single active", "1 of 3 rows matches."}, // the note below the routing
			{"idle orders", "1 of 3 rows matches."},
			{"2", "1 of 3 rows matches."}, // not the rank by which states are sorted
			{"plugh", "No rows match this search."},
		} {
			replaceSearch(b, c.search)
			waitValue(t, b, rowCount, c.want)
		}
		b.Picture("no-match-" + layout)
	})
}

// Routers search a long list, but they do not know the words that the page shows for a state.
func TestSearchOfALongListFindsStates(t *testing.T) {
	r := harness.Start(t, harness.Listeners("authenticatePeer: no"))
	s := rig.Session(t, r.Addr())
	for i := range 1100 {
		rig.Receiver(t, s, fmt.Sprintf("device.%04d", i), raw.ReceiverOptions{Credit: 1})
	}
	b := browser.Open(t, page(r)+"#/addresses")
	b.WaitFor("50 of 1,100 rows are shown")
	const note = " This list is long, so a search may miss words outside the column Address."
	neverEmpty := recordTexts(t, b, "No rows match|list is empty") // not before the routers have answered
	for _, c := range []struct{ search, want string }{
		{"idle", "50 of 1,000 rows are shown. Show more"},
		{"balanced 1099", "1 row matches."},
	} {
		const search = `((field) => (field.value = %q, field.dispatchEvent(new Event("input")), %s))(document.querySelector("input[type=search]"))`
		if got := browser.Evaluate[string](b, fmt.Sprintf(search, c.search, rowCount)); got != "Loading…" {
			t.Errorf("before the answer to %q, the page says %q", c.search, got)
		}
		waitValue(t, b, rowCount, c.want+note)
	}
	neverEmpty()
	replaceSearch(b, "plugh")
	waitValue(t, b, rowCount, "No rows match this search."+note)
	replaceSearch(b, "balanced 1099")
	b.Do(chromedp.Reload())
	waitValue(t, b, rowCount, "1 row matches."+note)
	waitValue(t, b, firstCell, "device.1099")
	b.Picture("long-search")
}

func TestLongNames(t *testing.T) {
	r := harness.Start(t, strings.Replace(harness.Loopback, "id: test", "id: test\n stuckDeliverySeconds: 1", 1)+"address {\n prefix: news\n distribution: topic\n}\n")
	container := strings.Repeat("container", 55) + "-0042"
	address := strings.Repeat("address-", 62) + "tail"
	s := rig.Dial(t, r.Addr(), raw.Options{Container: container}).MustSession()
	rig.Receiver(t, s, address, raw.ReceiverOptions{Credit: 1, Manual: true})
	rig.Receiver(t, s, "news/"+address+"/*", raw.ReceiverOptions{Credit: 1})
	rig.Must(t, rig.Sender(t, s, address, raw.SenderOptions{}).Send(raw.Numbered(nil, 100, 0), false))
	others := rig.Dial(t, r.Addr(), raw.Options{Container: strings.Repeat("many words ", 45) + "end"}).MustSession()
	rig.Receiver(t, others, strings.Repeat("x", 60), raw.ReceiverOptions{Credit: 1})

	const overflow = "Math.max(...[document.documentElement, ...document.querySelectorAll('.scroll, dialog')].map((e) => e.scrollWidth - e.clientWidth))"
	const tooHigh = "[...document.querySelectorAll('h1, h2, tr, dialog, #state')].filter((e) => e.offsetHeight > innerHeight / 2).length"
	inBothLayouts(t, page(r), func(t *testing.T, b *browser.Page, layout string) {
		check := func(name string) {
			t.Helper()
			b.Picture("long-" + name + "-" + layout)
			if n := browser.Evaluate[int](b, overflow); n > 0 {
				t.Errorf("%s is %d pixels too wide", name, n)
			}
			if n := browser.Evaluate[int](b, tooHigh); n > 0 && name != "log" { // the log shows a name of many words in full
				t.Errorf("%s: %d elements fill more than half of the screen", name, n)
			}
		}
		b.WaitFor("Close the connection")
		check("overview")
		for _, view := range []string{"addresses", "links", "subscriptions", "log", "router/test", "addresses/" + url.PathEscape(address), "connections"} {
			openView(b, view)
			waitValue(t, b, "Boolean(document.querySelector('td .long[title]'))", true)
			check(strings.Replace(strings.ReplaceAll(view, "/", "-"), address, "one", 1))
		}
		b.Click(container)
		b.WaitFor("Container ID\n" + container)
		check("connection")

		folded := browser.Evaluate[int](b, "document.querySelector('h1').offsetHeight")
		b.Do(chromedp.Click("h1 .long > span"))
		waitValue(t, b, fmt.Sprint("document.querySelector('h1').offsetHeight > ", 2*folded), true)

		execute(b, "document.activeElement.blur(); document.querySelector('.heading button').click()")
		b.WaitFor("Close the connection of " + container + "?")
		check("dialog")
	})
}

// A name with spaces has no long word, by which the page could recognize it within a sentence.
func TestLongNamesInSentences(t *testing.T) {
	r := harness.Start(t, strings.Replace(harness.Loopback, "id: test", "id: test\n stuckDeliverySeconds: 1", 1))
	name := strings.Repeat("many words ", 45) + "end"
	rig.Receiver(t, rig.Dial(t, r.Addr(), raw.Options{Container: name}).MustSession(), name, raw.ReceiverOptions{Credit: 1, Manual: true})
	out := rig.Sender(t, rig.Dial(t, r.Addr(), raw.Options{Container: "shop"}).MustSession(), name, raw.SenderOptions{})
	go func() {
		for out.Send(raw.Numbered(nil, 100, 0), false) == nil { // until the test closes the connection
			continue
		}
	}()
	inBothLayouts(t, page(r), func(t *testing.T, b *browser.Page, layout string) {
		b.WaitFor("Look at")
		b.Picture("words-overview-" + layout)
		waitValue(t, b, "document.querySelector('.remedies a[href*=addresses]').offsetHeight < 50", true)
		openView(b, "links")
		waitValue(t, b, "/for many words.{1,50}… words end$/m.test(document.body.innerText.replaceAll('\\t', '\\n'))", true)
		b.Picture("words-links-" + layout)
		waitValue(t, b, "[...document.querySelectorAll('tbody tr')].every((e) => e.offsetHeight < innerHeight / 3)", true)
	})
}

// Every stop of the Tab key can be seen, and every control that can be seen is a stop.
func TestTabStops(t *testing.T) {
	inBothLayouts(t, page(withTills(t, 2)), func(t *testing.T, b *browser.Page, layout string) {
		b.WaitFor("No problems found")
		for _, view := range []string{"addresses", "connections", "links", "subscriptions", "router/test", "permissions", "guide"} {
			openView(b, view)
			b.Picture("stops-" + strings.ReplaceAll(view, "/", "-") + "-" + layout)
			const unusable = `[...document.querySelectorAll("main :is(a[href], button, input, select, summary, [tabindex])")].filter((e) => {
				if (!e.checkVisibility()) return false;
				e.focus();
				const box = e.getBoundingClientRect();
				return e !== document.activeElement || e.tabIndex < 0 || box.width < 4 || box.right <= 0 || box.left >= innerWidth;
			}).map((e) => e.outerHTML).join("\n")`
			if found := browser.Evaluate[string](b, unusable); found != "" {
				t.Errorf("%s has invisible or unreachable controls:\n%s", view, found)
			}
		}
	})
}

func TestSortingOnAPhoneByKeyboard(t *testing.T) {
	b := browser.Open(t, page(withTills(t, 3))+"#/links")
	b.Do(chromedp.EmulateViewport(360, 740))
	b.WaitFor("till-002", "Sort by")
	b.Do(chromedp.KeyEvent("/"), chromedp.KeyEvent("\t"), chromedp.KeyEvent("C"))
	waitValue(t, b, "document.activeElement.value", "Client")
	b.WaitFor("Ascending")
	waitValue(t, b, firstCell, "till-000")
	b.Do(chromedp.KeyEvent("\t"), chromedp.KeyEvent("\r"))
	b.WaitFor("Descending")
	waitValue(t, b, firstCell, "till-002")
}

// A tooltip is out of reach on a phone and for the keyboard.
func TestCertificateDetailsNeedNoMouse(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "ca")
	rig.Must(t, enroll.Dir(dir).Init("A", enroll.Address{Host: "a", Port: "1"}, 9000*time.Hour, nil))
	r := harness.Start(t, harness.Listeners("authenticatePeer: no")+fmt.Sprintf("sslProfile {\n name: s\n caCertFile: %s\n}\n", filepath.Join(dir, "ca.pem")))
	inBothLayouts(t, page(r)+"#/certificates", func(t *testing.T, b *browser.Page, layout string) {
		b.WaitFor("trusted CA")
		b.Do(chromedp.Focus("summary"), chromedp.KeyEvent("\r"))
		b.WaitFor("SHA-256", "ca.pem")
		replaceSearch(b, "trusted")
		b.WaitFor("1 of 1 row matches.", "SHA-256") // drawing the table again keeps them open
		b.Picture("certificate-" + layout)
	})
}
