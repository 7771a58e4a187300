package manage

import (
	"os/exec"
	"strings"
	"syscall"
	"testing"

	"sluice/tests/harness"
)

// The terminus of an auto-link is the same in files, management, check --diff and reloads.
func TestAutoLinkTerminus(t *testing.T) {
	t.Parallel()
	const filters = `{"offset": 9007199254740993, "s": {"descriptor": "x:s", "value": ["a", true, 1.5]}}`
	text := harness.Loopback + "autoLink {\nname: a\naddress: q\ndirection: in\nphase: 0\ncontainerId: b\n" +
		"capabilities: topic, shared\ndurability: configuration\nfilters: " + filters + "\n}\n"
	b := harness.Start(t, harness.Loopback)
	out, err := exec.Command(harness.Path(t), "manage", "create", "--url", b.URL(), "--type", "autoLink", "name=a", "address=q", "direction=in",
		"phase=0", "containerId=b", "capabilities=topic,shared", "durability=configuration", "filters="+filters).CombinedOutput()
	if err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	if got := diff(t, b, text); got != "nothing would change" {
		t.Error(got)
	}
	text = strings.NewReplacer("993", "992", "topic", "queue", "configuration", "none").Replace(text)
	if got := diff(t, b, text); !strings.Contains(got, "changes capabilities, durability, filters") {
		t.Error(got)
	}
	b.Config(text)
	b.Signal(syscall.SIGHUP)
	b.WaitLog("reloaded", 1)
	if got := diff(t, b, text); got != "nothing would change" {
		t.Error(got)
	}
}
