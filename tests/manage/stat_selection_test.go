package manage

import (
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"sluice/tests/harness"
	"sluice/tests/harness/rig"
	"sluice/tests/raw"
)

// What routers filter, sort and limit is what stat would have chosen from all rows.
func TestStatSelection(t *testing.T) {
	t.Parallel()
	plan := harness.Pair()
	plan.Entities = "address {\n prefix: news\n distribution: topic\n}\n"
	m := harness.StartMesh(t, plan)
	m.WaitTrunks()
	for i, router := range []string{"A", "B"} {
		s := rig.Dial(t, m.Addr(router), raw.Options{Container: "1-fleet-" + router}).MustSession()
		for j := range 12 {
			for range 1 + (i+j)%3 {
				rig.Receiver(t, s, fmt.Sprint("device.", j), raw.ReceiverOptions{Credit: 1})
			}
		}
		rig.Receiver(t, s, "news.#", raw.ReceiverOptions{Credit: 1})
	}
	stat := func(args string) (rows []string) {
		out, err := exec.CommandContext(t.Context(), harness.Path(t), append([]string{"stat", "--url", m.Router("A").URL()}, strings.Fields(args)...)...).Output()
		if err != nil {
			t.Fatalf("stat %s: %v", args, err)
		}
		for line := range strings.Lines(string(out)) {
			rows = append(rows, strings.Join(strings.Fields(line), " "))
		}
		return rows[min(len(rows), 2):] // without the heading
	}
	for _, args := range []string{
		"traffic --all --sort receivers", "traffic --sort address --reverse", "traffic --all --sort receivers --reverse DEVICE.1",
		"traffic --sort receivers dev*.1?", "links --sort peer",
	} {
		all, top := stat(args), stat("--limit 2 "+args)
		if len(all) < 2 || !slices.Equal(top, all[:2]) {
			t.Errorf("stat %s: the first two rows are %q, but all are %q", args, top, all)
		}
	}
	for args, want := range map[string]int{"traffic device.1": 3, "traffic device.?": 10, "links fleet-a": 25, "links news.": 1} {
		rows := slices.DeleteFunc(stat(args), func(row string) bool { return strings.HasPrefix(args, "links") && !strings.Contains(row, "fleet-A") })
		if len(rows) != want {
			t.Errorf("stat %s: want %d rows: %q", args, want, rows)
		}
	}
}
