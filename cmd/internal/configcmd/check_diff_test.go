package configcmd

import (
	"strings"
	"testing"

	"sluice/router/control/config"
)

// What management has made stays over a reload, which reads its files again. Those
// that cannot be read are told before.
func TestDiffTellsWhatCannotBeRead(t *testing.T) {
	running, problems := config.LoadText("running.json", `[
		["sslProfile", {"name": "made", "certFile": "/nowhere/cert.pem", "privateKeyFile": "/nowhere/key.pem"}],
		["sslProfile", {"name": "of-files", "certFile": "/nowhere/cert.pem", "privateKeyFile": "/nowhere/key.pem"}],
		["listener", {"name": "in", "host": "127.0.0.1", "port": "5672", "saslUsersFile": "/nowhere/users"}]
	]`, config.Options{ID: "R", Elsewhere: true})
	if running == nil {
		t.Fatal(problems)
	}
	var got []string
	for _, l := range unreadable(running, []string{"+ sslProfile made", "+ listener in"}) {
		got = append(got, l.Sign+" "+l.What+": "+l.Text)
	}
	if text := strings.Join(got, "\n"); len(got) < 2 || strings.Contains(text, "of-files") ||
		!strings.Contains(text, "x sslProfile made: certFile: ") || !strings.Contains(text, "x listener in: saslUsersFile: ") {
		t.Errorf("got\n%s", text)
	}
}
