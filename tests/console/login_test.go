package console

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/chromedp/chromedp"

	"sluice/tests/harness"
	"sluice/tests/harness/browser"
	"sluice/tests/harness/rig"
)

func TestLoginForm(t *testing.T) {
	inBothLayouts(t, "about:blank", func(t *testing.T, b *browser.Page, layout string) {
		users := filepath.Join(t.TempDir(), "users")
		port := harness.FreePort(t)
		start := func(password string) *harness.Binary {
			rig.Must(t, os.WriteFile(users, []byte("alice:{plain}"+password+"\n"), 0o600))
			return harness.Start(t, fmt.Sprintf("router {\n id: test\n}\nlistener {\n host: 127.0.0.1\n port: %d\n http: yes\n authenticatePeer: yes\n saslUsersFile: %s\n allowInsecure: yes\n}\n", port, users))
		}
		asksAgain := func(reason string) {
			t.Helper()
			waitValue(t, b, "document.body.innerText.replace(/\\s+/g, ' ')", "Skip to the content sluice Log in "+reason+" User Password Log in")
			waitValue(t, b, "[...document.querySelectorAll('input')].map((e) => e.value)", "alice,")
			waitValue(t, b, "document.activeElement.name", "password")
		}
		r := start("secret")
		b.Visit(page(r) + "console/#/connections")
		waitValue(t, b, "document.activeElement.name", "user")
		b.Do(chromedp.KeyEvent("alice\twrong\r"))
		asksAgain("The user name or the password is wrong.")
		b.Do(chromedp.KeyEvent("wrong\r"))
		asksAgain("The user name or the password is wrong. 2 attempts have failed.")
		b.Picture("login-wrong-" + layout)
		b.Do(chromedp.KeyEvent("secret\r"))
		b.WaitFor("Clients, brokers and routers.")
		replaceSearch(b, "monitor")

		r.Stop()
		b.WaitFor("Trying again")
		start("changed")
		asksAgain("The router no longer accepts your login. Log in again.")
		waitValue(t, b, "document.getElementById('who').textContent", "")
		b.Picture("login-again-" + layout)
		b.Do(chromedp.KeyEvent("changed\r"))
		waitValue(t, b, searchValue, "monitor")
	})
}
