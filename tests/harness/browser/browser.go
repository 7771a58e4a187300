package browser

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/cdproto/page"
	"github.com/chromedp/cdproto/runtime"
	"github.com/chromedp/cdproto/security"
	"github.com/chromedp/cdproto/target"
	"github.com/chromedp/chromedp"

	"sluice/tests/harness"
)

// Patience is how long the page may take to show something.
const Patience = harness.Patience

// A Page is what a headless Chromium shows.
type Page struct {
	t   testing.TB
	ctx context.Context

	mu     sync.Mutex
	errors []string // of the page's scripts
}

// Open starts a browser that shows a page. Where there is none the test ends with harness.Missing.
func Open(t testing.TB, url string) *Page {
	t.Helper()
	path := harness.Tool(t, "chromium")
	options := append(chromedp.DefaultExecAllocatorOptions[:], chromedp.ExecPath(path), chromedp.WindowSize(1280, 800),
		chromedp.WSURLReadTimeout(harness.Patience), chromedp.Flag("disable-quic", true), chromedp.Flag("disable-component-update", true))
	if os.Geteuid() == 0 {
		options = append(options, chromedp.NoSandbox) // Chromium does not start as root otherwise
	}
	ctx, cancel := chromedp.NewExecAllocator(context.Background(), options...)
	t.Cleanup(cancel)
	b := &Page{t: t}
	b.ctx, cancel = chromedp.NewContext(ctx, chromedp.WithErrorf(t.Logf), chromedp.WithListener(b.heard))
	t.Cleanup(cancel)
	t.Cleanup(func() {
		b.mu.Lock()
		defer b.mu.Unlock()
		for _, e := range b.errors {
			t.Errorf("the page has failed: %s", e)
		}
	})
	if err := chromedp.Do(b.ctx); err != nil { // the browser lives as long as the context of the first call
		t.Fatal(err)
	}
	b.Visit(url)
	return b
}

// heard takes note of errors that the page's scripts did not expect.
func (b *Page) heard(event any) {
	e, ok := event.(*runtime.EventExceptionThrown)
	if !ok {
		return
	}
	text := e.ExceptionDetails.Text
	if x := e.ExceptionDetails.Exception; x != nil {
		text += " " + x.Description
	}
	b.mu.Lock()
	b.errors = append(b.errors, text)
	b.mu.Unlock()
}

// Visit loads a page.
func (b *Page) Visit(url string) { b.t.Helper(); b.Do(chromedp.Navigate(url)) }

// Do runs actions of chromedp.
func (b *Page) Do(actions ...chromedp.Action[chromedp.Void]) {
	b.t.Helper()
	ctx, cancel := context.WithTimeout(b.ctx, Patience)
	defer cancel()
	if err := chromedp.Do(ctx, actions...); err != nil {
		b.t.Fatalf("%v\n%s", err, b.Text())
	}
}

// Evaluate returns the value of an expression in the page.
func Evaluate[T any](b *Page, expression string) T {
	b.t.Helper()
	ctx, cancel := context.WithTimeout(b.ctx, Patience)
	defer cancel()
	v, err := chromedp.Run(ctx, chromedp.Evaluate[T](expression))
	if err != nil {
		b.t.Fatalf("%s: %v", expression, err)
	}
	return v
}

// Text is what the page shows.
func (b *Page) Text() string {
	ctx, cancel := context.WithTimeout(b.ctx, Patience)
	defer cancel()
	text, _ := chromedp.Run(ctx, chromedp.Evaluate[string]("document.body?.innerText ?? ''"))
	return text
}

// WaitFor waits until the page shows all of the texts.
func (b *Page) WaitFor(texts ...string) {
	b.t.Helper()
	for _, text := range texts {
		if !harness.Eventually(Patience, func() bool { return strings.Contains(b.Text(), text) }) {
			b.t.Fatalf("the page does not show %q:\n%s", text, b.Text())
		}
	}
}

// WaitGone waits until the page does not show a text any more.
func (b *Page) WaitGone(text string) {
	b.t.Helper()
	if !harness.Eventually(Patience, func() bool { return !strings.Contains(b.Text(), text) }) {
		b.t.Fatalf("the page still shows %q:\n%s", text, b.Text())
	}
}

// Click clicks on the link or button with a text. If the page asks something, only what it asks can be clicked on.
func (b *Page) Click(text string) {
	b.t.Helper()
	find := fmt.Sprintf("[...(document.querySelector('dialog[open]') ?? document).querySelectorAll('a, button')].find((e) => e.offsetParent && e.innerText.trim().startsWith(%s))", quote(text))
	if !harness.Eventually(Patience, func() bool { return Evaluate[bool](b, "((e) => (e?.click(), Boolean(e)))("+find+")") }) {
		b.t.Fatalf("there is nothing to click on that says %q:\n%s", text, b.Text())
	}
}

func quote(s string) string {
	b, _ := json.Marshal(s)
	return string(b)
}

// Picture writes what the window shows to a file in the folder that SLUICE_PICTURES names.
func (b *Page) Picture(name string) {
	b.t.Helper()
	dir := os.Getenv("SLUICE_PICTURES")
	if dir == "" {
		return
	}
	png, err := chromedp.Run(b.ctx, chromedp.CaptureScreenshot())
	if err == nil {
		err = os.WriteFile(filepath.Join(dir, name+".png"), png, 0o644)
	}
	if err != nil {
		b.t.Fatal(err)
	}
}

// Prefers has the page shown to somebody who prefers dark pages, or light ones.
func (b *Page) Prefers(scheme string) {
	b.t.Helper()
	_, err := chromedp.Call(b.ctx, emulation.SetEmulatedMedia, emulation.SetEmulatedMediaParams{
		Features: []*emulation.MediaFeature{{Name: "prefers-color-scheme", Value: scheme}},
	})
	if err != nil {
		b.t.Fatal(err)
	}
}

// IgnoreCertificateErrors lets the page use servers whose certificates the test has made.
func (b *Page) IgnoreCertificateErrors() {
	b.t.Helper()
	_, err := chromedp.Call(b.ctx, security.SetIgnoreCertificateErrors, security.SetIgnoreCertificateErrorsParams{Ignore: true})
	if err != nil {
		b.t.Fatal(err)
	}
}

// CloseTab closes the page as a user would, while the browser keeps running.
func (b *Page) CloseTab() {
	b.t.Helper()
	_, err := chromedp.Call(b.ctx, target.CreateTarget, target.CreateTargetParams{URL: "about:blank"})
	if err == nil {
		_, err = chromedp.Call(b.ctx, page.Close, struct{}{})
	}
	if err != nil {
		b.t.Fatal(err)
	}
}
