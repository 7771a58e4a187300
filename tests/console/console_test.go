package console

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"sluice/amqp/encoding"
	"sluice/amqp/messaging"
	"sluice/deploy"
	"sluice/tests/harness"
	"sluice/tests/harness/browser"
	"sluice/tests/harness/rig"
	"sluice/tests/raw"
)

func TestMain(m *testing.M) {
	code := m.Run()
	harness.Cleanup()
	os.Exit(code)
}

// page is where a router has the console.
func page(b *harness.Binary) string { return "http://" + b.HTTP[0] + "/" }

// stuck has a client receive messages from an address and answer none.
func stuck(t *testing.T, m *harness.Mesh, receiveAt, sendAt, address string) {
	c := rig.Dial(t, m.Addr(receiveAt), raw.Options{Container: "billing-worker-3"})
	rig.Receiver(t, c.MustSession(), address, raw.ReceiverOptions{Credit: 3, Manual: true})
	s := rig.Dial(t, m.Addr(sendAt), raw.Options{Container: "web-shop"})
	out := rig.Sender(t, s.MustSession(), address, raw.SenderOptions{})
	for i := range uint64(3) {
		rig.Must(t, out.Send(raw.Numbered(nil, 100, i), false))
	}
}

// A receiver that answers nothing is on the first page. Two clicks show it at its address, whatever router it is at. Its
// connection can be closed from here.
func TestStuckReceiver(t *testing.T) {
	plan := harness.Pair()
	plan.Self = "stuckDeliverySeconds: 1"
	m := harness.StartMesh(t, plan)
	m.WaitTrunks()
	stuck(t, m, "B", "A", "orders")
	b := browser.Open(t, page(m.Router("A")))
	b.WaitFor(`billing-worker-3 (127.0.0.1) has 3 messages from "orders" and does not settle them`)
	b.Picture("problems")
	b.Click("Look at orders")
	b.WaitFor("billing-worker-3\thas 3 messages and has not settled them for", "web-shop")
	b.Picture("address")
	for _, view := range []string{"Connections", "Links", "Log"} {
		b.Click(view)
		b.WaitFor("billing-worker-3")
		b.Picture(strings.ToLower(view))
	}
	b.Click("Overview")
	b.Click("Show the connection")
	b.WaitFor("Container ID\nbilling-worker-3")
	b.Click("What to do") // the section of the guide about such problems
	b.WaitFor("SluiceReceiverStuck", "A receiver has held up its messages")
	if at := browser.Evaluate[float64](b, "document.getElementById('stuck-receiver').getBoundingClientRect().top"); at < -10 || at > 600 {
		t.Errorf("the section is %v pixels below the top of the window", at)
	}
	b.Click("Overview")
	b.Click("Close the connection")
	b.Click("Close it")
	b.WaitFor("The connection of billing-worker-3 is closed.", "No problems found")
}

// A router that was killed is shown as lost, on the map, too, until somebody takes it off the list.
func TestLostRouter(t *testing.T) {
	m := harness.StartMesh(t, harness.Triangle())
	m.WaitTrunks()
	b := browser.Open(t, page(m.Router("A")))
	b.WaitFor("No problems found", "3 routers")
	b.Click("Mesh")
	b.WaitFor("Mesh", "cost 1")
	m.Router("C").Kill()
	b.WaitFor("lost since")
	b.Picture("mesh")
	b.Click("Overview")
	b.WaitFor("Router C is lost", "It cannot be reached", "Check its network")
	b.Click("Forget the router")
	b.Click("Forget the router") // in the question, too
	b.WaitFor("No problems found")
}

// The guide can be read in the page: its tables, lists and examples, and links between chapters.
func TestGuide(t *testing.T) {
	b := browser.Open(t, page(harness.Start(t, harness.Listeners("authenticatePeer: no"))))
	b.Click("Guide")
	b.WaitFor("The sluice guide", "Concepts")
	b.Click("Clients")
	b.WaitFor("use any standard AMQP 1.0 library", "hello from C++")
	b.Picture("guide")
	b.Click("All chapters")
	b.WaitFor("The sluice guide")
	b.Do(chromedp.SendKeys("input[type=search]", "qqqq & zzzz"))
	b.WaitFor("Nothing in the guide matches")
	browser.Evaluate[string](b, `location.hash = "#/guide/clients"`)
	b.WaitFor("hello from C++")
	b.Do(chromedp.SendKeys("input[type=search]", "kubernetes & helm"))
	best, _, _ := strings.Cut(deploy.Search("kubernetes & helm"), "](")
	b.WaitFor(best[strings.Index(best, "[")+1:])
	for _, c := range deploy.Chapters() {
		browser.Evaluate[string](b, fmt.Sprintf("location.hash = %q", "#/guide/"+c.Name))
		title, _, _ := strings.Cut(strings.TrimPrefix(c.Text, "# "), "\n")
		b.WaitFor(strings.ReplaceAll(title, "`", ""))
		text := browser.Evaluate[string](b, "[...document.querySelectorAll('.guide :not(code, pre)')].flatMap((e) => [...e.childNodes]).filter((n) => n.nodeType === 3).map((n) => n.data).join('\\n')")
		for _, mark := range []string{"](", "**", "| ---", "```", "<!--"} {
			if strings.Contains(text, mark) {
				t.Errorf("%s has %s left", c.Name, mark)
			}
		}
	}
}

// Whoever may not use management is told so once, and can log in as somebody else.
func TestLoginWithoutRights(t *testing.T) {
	users := filepath.Join(t.TempDir(), "users")
	rig.Must(t, os.WriteFile(users, []byte("tom:{plain}secret\nops:{plain}secret\n"), 0o600))
	group := "%s: {\n users: %s\n remoteHosts: *\n allowDynamicSource: yes\n targets: %s\n }\n"
	r := harness.Start(t, "router {\n id: test\n}\nlistener {\n host: 127.0.0.1\n port: 0\n http: yes\n authenticatePeer: yes\n saslUsersFile: "+users+"\n allowInsecure: yes\n}\n"+
		"policy {\n enableVhostPolicy: yes\n}\nvhost {\n hostname: $default\n groups: {\n "+fmt.Sprintf(group, "clients", "tom", "orders")+fmt.Sprintf(group, "operators", "ops", "$management")+"}\n}\n")
	b := browser.Open(t, page(r)+"console/")
	for _, test := range []struct{ user, want string }{{"tom", "tom may not use management."}, {"ops", "No problems found"}} {
		b.WaitFor("Password")
		b.Do(chromedp.SetValue("input[name=user]", test.user), chromedp.SetValue("input[name=password]", "secret"))
		b.Click("Log in")
		b.WaitFor(test.want)
	}
	r.WaitLog("attach refused", 1)
	if n := strings.Count(r.Log(), "attach refused"); n != 1 {
		t.Errorf("it was refused %d times", n)
	}
}

// Anybody can make a link to the page. One that leads nowhere shows a view all the same.
func TestLinksThatLeadNowhere(t *testing.T) {
	r := harness.Start(t, harness.Listeners("authenticatePeer: no"))
	b := browser.Open(t, page(r)+"console/#/addresses/%zz")
	b.WaitFor("Clients send messages to an address")
	for hash, want := range map[string]string{"#/constructor": "No problems found", "#/guide/..": "The sluice guide", "#/addresses/%": "Clients send messages to an address"} {
		browser.Evaluate[string](b, fmt.Sprintf("location.hash = %q", hash))
		b.WaitFor(want)
	}
}

// Clients choose the names of containers, links and addresses, and what they send. No view takes any of that for a part of the page.
func TestNamesAreText(t *testing.T) {
	const name = `<img src=x onerror="document.body.id='run'"><script>document.body.id='run'</script>`
	r := harness.Start(t, strings.Replace(harness.Loopback, "id: test", "id: test\n stuckDeliverySeconds: 1", 1)+receiveSections)
	c := rig.Dial(t, r.Addr(), raw.Options{Container: name})
	rig.Receiver(t, c.MustSession(), name, raw.ReceiverOptions{Name: name, Manual: true}).AddCredit(1)
	out := rig.Sender(t, c.MustSession(), name, raw.SenderOptions{Name: name + "2"})
	rig.Must(t, out.Send(raw.Numbered(nil, 100, 0), false))
	b := browser.Open(t, page(r))
	b.WaitFor(fmt.Sprintf("%s (127.0.0.1) has 1 message from \"%s\"", name, name))
	for _, view := range []string{"Addresses", "Connections", "Links", "Log", "Overview", "Look at"} {
		b.Click(view)
		b.WaitFor(name)
		if n := browser.Evaluate[float64](b, "document.querySelectorAll('main img, main script').length + (document.body.id === 'run')"); n != 0 {
			t.Errorf("%s: a name has become a part of the page", view)
		}
	}
	jobs := rig.Sender(t, rig.Session(t, r.Addr()), "jobs", raw.SenderOptions{})
	openView(b, "addresses/jobs")
	b.Click("Receive here")
	b.WaitFor("This page is a receiver now.")
	message, err := (&messaging.Message{ApplicationProperties: encoding.Map{{Key: name, Value: name}}, Body: name}).Append(nil)
	rig.Must(t, err)
	rig.Must(t, jobs.Send(message, true))
	if find := "document.querySelector('.held pre')?.textContent ?? ''"; !harness.Eventually(browser.Patience, func() bool { return browser.Evaluate[string](b, find) == name }) {
		t.Errorf("the message is not shown:\n%s", b.Text())
	}
	waitValue(t, b, "document.querySelector('.held dl').textContent", name+name)
}

// Messages can be sent and received for a test, and the page says what became of them.
func TestTestMessages(t *testing.T) {
	r := harness.Start(t, harness.Listeners("authenticatePeer: no")+receiveSections)
	b := browser.Open(t, page(r)+"console/#/addresses/tasks")
	b.WaitFor("Nobody sends or receives")
	b.Click("Send")
	b.WaitFor("The message waits: no receiver is ready for it.")
	b.Click("Receive here")
	b.Click("Accept and remove it")
	b.WaitFor("The message was accepted", "hello removed", "This page is a receiver now.")
	b.Picture("test-message")
}

// Whoever has to log in is asked for a name and a password, and works with the rights of that user.
func TestLogin(t *testing.T) {
	users := filepath.Join(t.TempDir(), "users")
	add := exec.Command(harness.Path(t), "users", "add", users, "alice")
	add.Stdin = strings.NewReader("secret\n")
	if out, err := add.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	for _, mechanism := range []string{"SCRAM-SHA-256", "SCRAM-SHA-512", "PLAIN"} {
		t.Run(mechanism, func(t *testing.T) {
			r := harness.Start(t, fmt.Sprintf("router {\n id: test\n}\nlistener {\n host: 127.0.0.1\n port: 0\n http: yes\n authenticatePeer: yes\n saslMechanisms: %s\n saslUsersFile: %s\n allowInsecure: yes\n}\n", mechanism, users))
			b := browser.Open(t, page(r)+"console/")
			login := func(password string) {
				b.WaitFor("Password")
				b.Do(chromedp.SetValue("input[name=user]", "alice"), chromedp.SetValue("input[name=password]", password))
				b.Click("Log in")
			}
			login("wrong")
			b.WaitFor("The user name or the password is wrong.")
			login("secret")
			b.WaitFor("alice", "1 router, 1 connection")
		})
	}
}

// A page from another site can neither connect, nor read, nor show the console in a frame.
func TestOtherSite(t *testing.T) {
	r := harness.Start(t, harness.Listeners("authenticatePeer: no"))
	other := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "text/html")
		fmt.Fprintf(w, `<p id=ws>…</p><p id=get>…</p><iframe src="http://%[1]s/console/"></iframe><script>
			const tell = (id, text) => { document.getElementById(id).textContent = id + " " + text; };
			const ws = new WebSocket("ws://%[1]s/", "amqp");
			ws.onopen = () => tell("ws", "open"); ws.onerror = () => tell("ws", "refused");
			fetch("http://%[1]s/metrics").then(() => tell("get", "read"), () => tell("get", "refused"));
		</script>`, r.HTTP[0])
	}))
	defer other.Close()
	b := browser.Open(t, other.URL)
	b.WaitFor("ws refused", "get refused")
	r.WaitLog("websocketOrigins", 1)
	// A frame that is refused shows a page of the browser, whose origin is opaque.
	frames := browser.Evaluate[int](b, `performance.getEntriesByType("resource").filter((e) => e.name.endsWith("/console/app.js")).length`)
	if frames != 0 {
		t.Error("the console runs in a frame of another site")
	}
}

// Everything can be reached on a phone, without the mouse, and for those who prefer dark pages.
func TestPhoneKeyboardAndDark(t *testing.T) {
	r := harness.Start(t, harness.Listeners("authenticatePeer: no"))
	s := rig.Session(t, r.Addr())
	rig.Receiver(t, s, "an.address.with.a.rather.long.name.that.has.no.place.to.break", raw.ReceiverOptions{Credit: 10})
	b := browser.Open(t, page(r))
	b.WaitFor("No problems found")
	b.Do(chromedp.EmulateViewport(360, 740))
	b.Prefers("dark")
	press := func(text string) {
		// The Tab key leads to it within one round of the page.
		for tabs := 0; tabs <= browser.Evaluate[int](b, "document.querySelectorAll('body *').length"); tabs++ {
			b.Do(chromedp.KeyEvent("\t"))
			if browser.Evaluate[string](b, "document.activeElement.innerText ?? ''") == text {
				b.Do(chromedp.KeyEvent("\r"))
				return
			}
		}
		t.Fatalf("the Tab key does not reach %s", text)
	}
	for _, view := range []string{"Addresses", "Mesh", "Connections", "Links", "Refusals", "Configuration", "Log", "Guide", "Overview"} {
		press("Menu")
		const inSight = "[...document.querySelectorAll('header a')].map((a) => a.getBoundingClientRect()).filter((r) => r.width && r.right <= 360).length"
		if n := browser.Evaluate[int](b, inSight); n != 13 {
			t.Errorf("the open menu shows %d of 13 entries", n)
		}
		press(view)
		if !harness.Eventually(browser.Patience, func() bool {
			return browser.Evaluate[string](b, "document.querySelector('nav [aria-current]').innerText") == view && browser.Evaluate[bool](b, "Boolean(document.querySelector('main h1'))")
		}) {
			t.Fatalf("the keyboard does not lead to %s:\n%s", view, b.Text())
		}
		if over := browser.Evaluate[int](b, "document.documentElement.scrollWidth - document.documentElement.clientWidth"); over > 0 {
			t.Errorf("%s is %d pixels too wide for a phone", view, over)
		}
		b.Picture("phone-" + strings.ToLower(view))
	}
	if dark := browser.Evaluate[string](b, "getComputedStyle(document.body).backgroundColor"); dark != "rgb(18, 24, 26)" {
		t.Errorf("the background is %s for those who prefer dark pages", dark)
	}
	b.Click("Menu")
	b.Click("Links")
	b.WaitFor("receives from")
	b.Do(chromedp.KeyEvent("/"))
	if at := browser.Evaluate[string](b, "document.activeElement.type"); at != "search" {
		t.Errorf("/ leads to %s, not to the search", at)
	}
}

// How long the page is kept busy at a time while there are 5,000 links.
func TestManyLinks(t *testing.T) {
	if os.Getenv("SLUICE_FULL") == "" {
		t.Skip(`only measures; runs with "make test-full"`)
	}
	r := harness.Start(t, harness.Listeners("authenticatePeer: no"))
	for i := range 100 {
		s := rig.Session(t, r.Addr())
		for j := range 50 {
			rig.Receiver(t, s, fmt.Sprintf("address.%d.%d", i, j), raw.ReceiverOptions{Credit: 10})
		}
	}
	b := browser.Open(t, page(r))
	b.WaitFor("101 connections")
	browser.Evaluate[bool](b, `window.longest = 0, new PerformanceObserver((l) => l.getEntries().forEach((e) => { window.longest = Math.max(window.longest, e.duration); })).observe({ type: "longtask", buffered: true }), true`)
	for _, view := range []string{"Links", "Addresses", "Connections"} {
		b.Click(view)
		b.WaitFor("are shown")
		time.Sleep(10 * time.Second)
		rig.Report(t, "%s with 5,000 links: the longest pause is %v ms", view, browser.Evaluate[float64](b, "window.longest"))
		browser.Evaluate[float64](b, "window.longest = 0")
	}
}
