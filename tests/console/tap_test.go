package console

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"sluice/amqp/encoding"
	"sluice/amqp/messaging"
	"sluice/tests/harness"
	"sluice/tests/harness/browser"
	"sluice/tests/harness/rig"
	"sluice/tests/raw"
)

// The page shows the messages between clients of another router, as text, and fits a phone.
func TestTap(t *testing.T) {
	m := harness.StartMesh(t, harness.Pair())
	m.WaitTrunks()
	rig.Receiver(t, rig.Dial(t, m.Addr("B"), raw.Options{Container: "billing-worker-3"}).MustSession(), "orders", raw.ReceiverOptions{Credit: 10})
	out := rig.Sender(t, rig.Dial(t, m.Addr("B"), raw.Options{Container: "web-shop"}).MustSession(), "orders", raw.SenderOptions{})
	b := browser.Open(t, page(m.Router("A"))+"console/#/tap/orders")
	b.WaitFor("Watch the messages")
	b.Click("Start")
	b.WaitFor("Tapping orders at A, B")
	for _, body := range []string{strings.Repeat("long", 1000), `<img src=x> {"order": 17}`} {
		message, err := (&messaging.Message{
			Properties: &messaging.Properties{Subject: "<b>new</b>", MessageID: "order-17"}, ApplicationProperties: encoding.Map{{Key: "region", Value: "north"}}, Body: body,
		}).Append(nil)
		rig.Must(t, err)
		rig.Must(t, out.Send(message, false))
	}
	b.WaitFor("2 shown, 0 skipped", "web-shop at B", "billing-worker-3 at B", "<img src=x>", "<b>new</b>", "north", "[truncated]")
	b.Picture("tap")
	b.Do(chromedp.EmulateViewport(360, 740))
	if width := browser.Evaluate[float64](b, "document.documentElement.scrollWidth"); width > 360 {
		t.Errorf("the page is %v pixels wide", width)
	}
	b.Picture("tap-phone")
	b.Click("Stop")
	m.Router("B").WaitLog("tap ended", 1)
}

func TestTapWithoutPermission(t *testing.T) {
	users := filepath.Join(t.TempDir(), "users")
	rig.Must(t, os.WriteFile(users, []byte("ops:{plain}secret\n"), 0o600))
	r := harness.Start(t, fmt.Sprintf("listener {\n host: 127.0.0.1\n port: 0\n http: yes\n authenticatePeer: yes\n saslUsersFile: %s\n allowInsecure: yes\n}\n", users)+
		"policy {\n enableVhostPolicy: yes\n}\nvhost {\n hostname: $default\n groups: {\n operators: {\n users: ops\n remoteHosts: *\n allowDynamicSource: yes\n sources: *\n targets: $management\n }\n }\n}\n")
	b := browser.Open(t, page(r)+"console/#/tap/orders")
	b.WaitFor("Password")
	b.Do(chromedp.SetValue("input[name=user]", "ops"), chromedp.SetValue("input[name=password]", "secret"))
	b.Click("Log in")
	b.WaitFor("Watch the messages")
	b.Click("Start")
	b.WaitFor("The router refuses the tap", "set allowTap: yes")
	r.WaitLog("tap refused", 1)
}
