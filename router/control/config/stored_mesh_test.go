package config

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"sluice/router/control/enroll"
)

func TestWhichStoredMeshASiteUses(t *testing.T) {
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	dir := enroll.Dir(filepath.Join(t.TempDir(), "mesh"))
	must(dir.Init("rome", enroll.Address{Host: "rome", Port: "1"}, time.Hour, nil))
	var version int64
	publish := func(content []byte) {
		t.Helper()
		var err error
		version, err = dir.Publish(enroll.Draft{Base: version, Content: content})
		must(err)
	}
	var applied int64
	check := func(local, want string) {
		t.Helper()
		site := siteConfig(t, "rome", local)
		site.SSLProfiles[0].MeshDir = string(dir)
		c, problems := site.WithStoredMesh()
		var got []string
		if c != nil {
			problems = c.Warnings
			for _, a := range c.Addresses {
				got = append(got, a.Prefix)
			}
		}
		for _, p := range problems {
			got = append(got, p.String())
		}
		if got := strings.NewReplacer(string(dir), "DIR", `\`, "/", fmt.Sprint("version ", applied), "version OLD").Replace(strings.Join(got, "; ")); got != want {
			t.Errorf("with %q:\ngot  %s\nwant %s", local, got, want)
		}
	}
	const clash = "address: {prefix: new, waypoint: true}"
	const conflict = `prefix "new" matches the same addresses as prefix "new" in mesh configuration m.yaml:1; change one of them`
	const keeps = "warning: the router keeps version OLD of the mesh configuration, because the newest version cannot be used here: "
	check("address: {prefix: own}", "own")
	check("vhost: {hostname: a}", "site.yaml:4:1: error: enableVhostPolicy is not set, so the vhosts are ignored and every client can use every address; "+
		"set enableVhostPolicy: yes in a policy section, or enableVhostPolicy: no if this is intended")

	publish(received(t, "m.yaml", "address: {prefix: old}").Encode())
	applied = version
	publish(received(t, "m.yaml", "address: {prefix: new}").Encode())
	check("", "new")
	check(clash, "site.yaml:4:19: error: "+conflict)

	// A router notes in the file which version it has put in force.
	text, err := os.ReadFile(dir.Path("document.json"))
	must(err)
	must(os.WriteFile(dir.Path("document.json"), fmt.Appendf(nil, `{"applied": %d,%s`, applied, text[1:]), 0o600))
	check("", "new")
	check(clash, "new; old; site.yaml:4:19: "+keeps+conflict)
	check("address: [{prefix: new, waypoint: true}, {prefix: old, waypoint: true}]", "site.yaml:4:20: error: "+conflict)

	publish([]byte(`{"future": 1}`))
	check("", "old; DIR: "+keeps+`this sluice cannot read the mesh configuration (json: unknown field "future"); upgrade it`)

	must(os.Remove(dir.Path("document.json")))
	check("", "DIR: error: DIR/document.json is missing; copy it from another site, or delete document.required to run without the mesh's addresses and policy until another site sends them")
}
