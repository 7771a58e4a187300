package compat

import (
	"fmt"
	"strings"
	"testing"

	"sluice/tests/harness"
)

// lacksWholeBytes selects the releases that know every setting of the example from "mesh init" except wholeBytes.
func lacksWholeBytes(r *release) bool { return r.acceptWhen && !r.wholeBytes }

// The example that "mesh init" writes is not published while an older site runs. An older site that joins later does not start.
func TestWholeBytesAtReleasedSite(t *testing.T) {
	eachRelease(t, lacksWholeBytes, func(t *testing.T, old, current version) {
		home := t.TempDir()
		listeners := func() string {
			return fmt.Sprint(" --listen 127.0.0.1:0 --http none --address 127.0.0.1:", harness.FreePort(t))
		}
		join := func(site string) {
			writeFile(t, home, "token", current.run(t, home, "mesh invite "+site+" --dir paris"))
			old.run(t, home, "mesh join file:token --dir "+site+listeners())
		}
		refused := func(v version, line string) {
			t.Helper()
			var out string
			var err error
			named := harness.Eventually(harness.Patience, func() bool { // "mesh apply" also fails until it reaches another site
				out, err = v.try(t, home, line)
				return err == nil || strings.Contains(out+err.Error(), `no attribute "wholeBytes"`)
			})
			if !named || err == nil {
				t.Fatalf("%s: %q is not refused because of wholeBytes: %s %v", v.name, line, out, err)
			}
		}
		const apply = "mesh apply paris/mesh.yaml --dir paris"

		current.run(t, home, "mesh init paris --dir paris"+listeners())
		paris := current.startSite(t, home, "paris", "")
		join("rome")
		rome := old.startSite(t, home, "rome", "")
		carry(t, "orders", false, 1, paris, rome)
		refused(current, apply)
		if shown := current.run(t, home, "mesh show --dir paris"); strings.Contains(shown, "wholeBytes") {
			t.Fatalf("the refused document was published:\n%s", shown)
		}

		rome.Stop()
		current.startSite(t, home, "rome", "")
		current.await(t, home, apply, "")
		current.await(t, home, "mesh show --dir rome", "wholeBytes: 32Mi")

		join("oslo")
		refused(old, "run -c oslo/sluice.conf")
	})
}

// A router without wholeBytes streams its clients' messages, so the newer router reports the difference. The older one ignores it.
func TestWholeBytesDriftWithReleases(t *testing.T) {
	eachRelease(t, lacksWholeBytes, func(t *testing.T, old, current version) {
		home := t.TempDir()
		const queue = "address {\nprefix: q\nworkQueue: yes\n%s}\n"
		mesh := harness.Prepare(t, harness.Plan{
			Nodes: []harness.Node{
				{Name: "A", Entities: fmt.Sprintf(queue, "wholeBytes: 32Mi\n") + harness.Distribution("differs", "multicast")},
				{Name: "B", Entities: fmt.Sprintf(queue, "")},
			},
			Trunks: []harness.Trunk{{From: "B", To: "A"}},
		})
		a := harness.Start(t, mesh.Config("A"), harness.Executable(current.binary))
		b := harness.Start(t, mesh.Config("B"), harness.Executable(old.binary))
		carry(t, "x", false, 1, a, b)
		for r, reports := range map[*harness.Binary]bool{a: true, b: false} {
			var out string
			compared := harness.Eventually(harness.Patience, func() bool {
				out, _ = current.try(t, home, "stat problems --json -u "+r.URL()) // it fails when there are any
				return strings.Contains(out, "differs/#")
			})
			if !compared || strings.Contains(out, "q/#") != reports || strings.Contains(out, "32Mi") != reports {
				t.Errorf("problems: %s", out)
			}
		}
	})
}
