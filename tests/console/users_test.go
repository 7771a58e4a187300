package console

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"sluice/tests/harness"
	"sluice/tests/harness/browser"
	"sluice/tests/harness/rig"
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
