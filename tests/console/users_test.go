package console

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	goamqp "github.com/Azure/go-amqp"

	"sluice/tests/harness"
	"sluice/tests/harness/browser"
	"sluice/tests/harness/rig"
	"sluice/tests/raw"
)

// startWithUser starts a router whose clients must log in as billing, with the password "secret".
func startWithUser(t *testing.T) *harness.Binary {
	t.Helper()
	users := filepath.Join(t.TempDir(), "users")
	rig.Must(t, os.WriteFile(users, []byte("billing:{plain}secret\n"), 0o600))
	return harness.Start(t, harness.Listeners("authenticatePeer: yes\nallowInsecure: yes\nsaslUsersFile: "+users,
		"address {\n prefix: sensors\n distribution: topic\n}\n"))
}

// runClient runs a command of sluice in the background, until the test ends at the latest.
func runClient(t *testing.T, r *harness.Binary, login string, args ...string) {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), harness.Path(t), append(args, "--url", "amqp://"+login+"@"+r.Addr())...)
	rig.Must(t, cmd.Start())
	t.Cleanup(func() { _ = cmd.Wait() }) // it was killed
}

func TestClientsAreNamedByUser(t *testing.T) {
	r := startWithUser(t)
	runClient(t, r, "billing:secret", "receive", "sensors/#")
	b := browser.Open(t, page(r)+"#/addresses/sensors%2Fhall")
	b.WaitFor("Receivers (1)\nClient\t", "\nbilling sluice-receive-", "wildcard\tbilling sluice-receive-")
	for view, about := range map[string]string{
		"Subscriptions": "receivers with a filter", "Links": "A client has one link", "Connections": "Clients, brokers",
	} {
		b.Click(view)
		b.WaitFor(about, "billing sluice-receive-")
	}
	b.Click("billing")
	b.WaitFor("billing\nClose", "Container ID\nsluice-receive-")
}

func TestRateLimitOfAnAnonymousLinkNamesItsUser(t *testing.T) {
	users := filepath.Join(t.TempDir(), "users")
	rig.Must(t, os.WriteFile(users, []byte("billing:{plain}secret\n"), 0o600))
	const rights = "remoteHosts: *\n sources: *\n targets: *\n allowDynamicSource: yes\n allowAnonymousSender: yes\n"
	r := harness.Start(t, harness.Listeners("authenticatePeer: no\nallowInsecure: yes\nsaslMechanisms: PLAIN ANONYMOUS\nsaslUsersFile: "+users,
		"policy {\n enableVhostPolicy: yes\n}\nvhost {\n hostname: $default\n groups: {\n"+
			" slow: {\n users: billing\n maxMessagesPerSecond: 20\n "+rights+"}\n others: {\n users: anonymous\n "+
			strings.Replace(rights, "targets: *", "targets: *, $management", 1)+"}\n }\n}\n"))
	s := rig.Session(t, r.Addr())
	rig.Receiver(t, s, "orders", raw.ReceiverOptions{Credit: 100})
	rig.Receiver(t, s, "quiet", raw.ReceiverOptions{Credit: 100})
	conn, err := goamqp.Dial(t.Context(), r.URL(), &goamqp.ConnOptions{SASLType: goamqp.SASLTypePlain("billing", "secret")})
	rig.Must(t, err)
	t.Cleanup(func() { _ = conn.Close() })
	session, err := conn.NewSession(t.Context(), nil)
	rig.Must(t, err)
	out, err := session.NewSender(t.Context(), "", nil)
	rig.Must(t, err)
	sending, stop := context.WithCancel(t.Context())
	defer stop()
	go func() {
		for sending.Err() == nil {
			_, _ = out.SendWithReceipt(sending, &goamqp.Message{Properties: &goamqp.MessageProperties{To: new("orders")}, Value: "tea"}, nil)
		}
	}()

	b := browser.Open(t, page(r)+"#/addresses")
	b.WaitFor("orders\tMay be rate-limited", "quiet\tIdle")
	b.Click("orders")
	b.WaitFor("maxMessagesPerSecond slows those of user billing.")
	atBothWidths(t, b, "rate-limited-address")
	openView(b, "users")
	b.WaitFor("billing\tPLAIN\t1\t1\ttest\tslows 1 sender")
	atBothWidths(t, b, "rate-limited-user")
	stop()
	b.WaitGone("slows")
}

func TestRefusals(t *testing.T) {
	r := startWithUser(t)
	b := browser.Open(t, page(r)+"#/refusals")
	b.WaitFor("Nothing was refused")
	runClient(t, r, "%3Cb%3Etom:wrong", "receive", "orders")
	const row = "<b>tom\tlogin\t127.0.0.1\t–\tauthentication\t"
	b.WaitFor(row)
	atBothWidths(t, b, "refusals")
	b.Click("Overview")
	b.WaitFor("Most frequent refusals", row)
}
