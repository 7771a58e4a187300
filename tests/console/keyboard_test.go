package console

import (
	"testing"

	"github.com/chromedp/chromedp"

	"sluice/tests/harness"
	"sluice/tests/harness/browser"
	"sluice/tests/harness/rig"
	"sluice/tests/raw"
)

func TestFocusStaysNear(t *testing.T) {
	const focus = "document.activeElement.id || document.activeElement.innerText.slice(0, 40)"
	const enter, tab = "\r", "\t"
	r := harness.Start(t, harness.Listeners("authenticatePeer: no")+receiveSections)
	sendTexts(t, rig.Sender(t, rig.Session(t, r.Addr()), "jobs", raw.SenderOptions{}), 3, false)
	b := browser.Open(t, page(r)+"#/addresses")
	b.Do(chromedp.Focus("td a"), chromedp.KeyEvent(enter))
	b.WaitFor("Receive here")
	waitValue(t, b, focus, "main")
	b.Do(chromedp.KeyEvent(tab))
	waitValue(t, b, focus, "← All addresses")

	b.Do(chromedp.Focus(".controls button"), chromedp.KeyEvent(enter))
	waitHeld(t, b, "text 1.")
	waitValue(t, b, focus, "Put it back")
	b.Do(chromedp.KeyEvent(tab + enter))
	waitHeld(t, b, "text 2.")
	waitValue(t, b, focus, "Next")
	b.Do(chromedp.KeyEvent(tab + enter))
	waitHeld(t, b, "text 3.")
	waitValue(t, b, focus, "Put all 2 back") // a second Enter must not remove a job that nobody has read
	b.Do(chromedp.KeyEvent(enter))
	waitValue(t, b, focus, "Receive here")

	// The focused row disappears.
	visitor := rig.Dial(t, r.Addr(), raw.Options{Container: "visitor"})
	openView(b, "connections")
	b.WaitFor("visitor")
	execute(b, "document.querySelector('tbody tr:last-child a').focus()")
	waitValue(t, b, focus, "visitor")
	rig.Must(t, visitor.Close())
	b.WaitGone("visitor")
	waitValue(t, b, "Boolean(document.activeElement.closest('tbody'))", true)

	// The menu of a phone closes.
	b.Do(chromedp.EmulateViewport(360, 740))
	b.Click("Menu")
	b.Do(chromedp.Focus("nav a[href='#/links']"), chromedp.KeyEvent(enter))
	b.WaitFor("A client has one link")
	waitValue(t, b, focus, "main")
}
