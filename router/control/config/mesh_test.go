package config

import (
	"fmt"
	"strings"
	"testing"

	"sluice/router/control/enroll"
)

func readMeshText(file, text string) (*Mesh, []MeshUser, Problems) {
	l := &meshLoader{reporter: new(reporter), sites: []string{"paris", "rome"}}
	return l.load(file, expand(parseText(file, text, l.reporter), l.reporter))
}

// received returns a file as a site gets it.
func received(t testing.TB, file, text string) *Mesh {
	t.Helper()
	m, _, problems := readMeshText(file, text)
	if m == nil {
		t.Fatal(problems)
	}
	d := new(enroll.Document)
	d.Content = m.Encode()
	m, err := DecodeMesh(d)
	if err != nil {
		t.Fatal(err)
	}
	return m
}

func TestLoadMeshRefuses(t *testing.T) {
	t.Setenv("EMPTY", "")
	t.Setenv("LATIN1", "caf\xe9")
	for text, want := range map[string]string{
		"listener: [{port: 1}]":                               "m.yaml:1:13: error: the section listener stays local",
		"router: {id: a}":                                     "the section router stays local",
		"sslProfile: [{name: a}]":                             "the section sslProfile stays local",
		"autoLink: [{address: a, direction: in}]":             "keep its address section here",
		"policy: {policyDir: /etc}":                           "m.yaml:1:10: error: policyDir names files",
		"policy: {policy-dir: /etc}":                          "policyDir names files",
		"adress: [{prefix: a}]":                               "did you mean address?",
		"address: [{prefix: a}, {prefix: a, waypoint: true}]": "matches the same addresses",
		"address: [{prefix: '${UNSET_IN_TEST}'}]":             "UNSET_IN_TEST is not set",
		"address: [{prefix: '${LATIN1}'}]":                    "UTF-8",
		"exchange: [{name: x, address: x}]":                   "add site: NAME",
		"exchange: [{name: x, address: x, site: roma}]":       "did you mean rome?",
		"binding: [{exchangeName: x, nextHopAddress: a}]":     `there is no exchange "x"`,
		"user:\n":                       "remove this section if it is not needed",
		"exchange:\n":                   "remove this section if it is not needed",
		"user: [{password: a}]":         "needs the attribute name",
		"user: [{name: a, pasword: b}]": "did you mean password?",
		"user: [{name: a, password: '${a_password}'}]":           "looks like a variable",
		"user: [{name: a, password: $A_PASSWORD}]":               "looks like a variable",
		"user: [{name: a}, {name: a}]":                           "already defined",
		"user: [{name: a, password: 'env:EMPTY'}]":               "the password is empty",
		"user: [{name: a, password: '${EMPTY}'}]":                "must be text that is not empty",
		"user: [{name: a, password: 'file:/no/such/directory'}]": "password: ",
	} {
		if m, _, problems := readMeshText("m.yaml", text); m != nil || !strings.Contains(problems.Error(), want) {
			t.Errorf("%s: got %q; want %q", text, problems.Error(), want)
		}
	}
	if _, problems := LoadText("local.yaml", "user: [{name: a}]", Options{}); !strings.Contains(problems.Error(), "sluice mesh apply") {
		t.Errorf("a user in a local file: %v", problems)
	}
}

func TestSectionWithMisspelledAttributeIsNotCalledNeedless(t *testing.T) {
	for _, section := range []string{"sslProfile", "exchange", "authServicePlugin"} {
		_, problems := LoadText("local.yaml", section+": [{nmae: x}]", Options{})
		if text := problems.Error(); !strings.Contains(text, "nmae") || strings.Contains(text, "remove this section") {
			t.Errorf("%s: %s", section, text)
		}
	}
}

const meshSample = `
address: [{prefix: "${FIRST}", waypoint: true}, {pattern: "a/#", distribution: multicast}]
linkRoute: [{prefix: orders, dir: in, connection: broker}]
exchange: [{name: x, address: x, site: rome}]
binding: [{exchangeName: x, nextHopAddress: y}]
policy: {enableVhostPolicy: true}
vhost: [{hostname: $default, aliases: "a, b", groups: {g: {users: [1.10, ann], remoteHosts: "*", sources: "$${SECOND}/${user}", maxSenders: 3}}}]
user: [{name: ann, password: "env:FIRST"}]
`

func siteConfig(t *testing.T, id, more string) *Config {
	t.Helper()
	text := "router: {id: " + id + ", mode: interior}\nsslProfile: [{name: m, meshDir: /none}]\nlistener: [{host: 127.0.0.1}]\n" + more
	c, problems := LoadText("site.yaml", text, Options{Elsewhere: true})
	if c == nil {
		t.Fatal(problems)
	}
	return c
}

func TestMeshIsResolvedOnce(t *testing.T) {
	t.Setenv("FIRST", "${SECOND}")
	t.Setenv("SECOND", "the receiver's secret")
	m := received(t, "m.yaml", meshSample)
	if _, users, _ := readMeshText("m.yaml", meshSample); users[0].Password.Reveal() != "${SECOND}" || strings.Contains(string(m.Encode()), "password") {
		t.Errorf("users %v, content %s", users, m.Encode())
	}
	if again := received(t, "shown.conf", m.Text()); again.Text() != m.Text() {
		t.Errorf("the text\n%s\nbecomes\n%s", m.Text(), again.Text())
	}
	c, problems := siteConfig(t, "rome", "").WithMesh(m)
	if c == nil || len(c.Warnings) > 0 {
		t.Fatal(problems, c)
	}
	g := c.Vhosts[0].Groups[0]
	got := fmt.Sprint(c.Addresses[0].Prefix, g.Sources, g.Users, g.MaxSenders, c.Policy.Enabled, len(c.Exchanges), len(c.Bindings), len(c.LinkRoutes))
	if want := "${SECOND}[${SECOND}/${user}] [1.10 ann] 3 true 1 1 1"; got != want {
		t.Errorf("got %s; want %s", got, want)
	}
	if c, _ = siteConfig(t, "paris", "").WithMesh(m); len(c.Exchanges)+len(c.Bindings) > 0 || len(c.LinkRoutes) != 1 {
		t.Errorf("paris has %v %v %v", c.Exchanges, c.Bindings, c.LinkRoutes)
	}
	if c, _ = c.WithMesh(nil); len(Changes(siteConfig(t, "paris", ""), c)) > 0 {
		t.Errorf("what is left without the mesh: %v", Changes(siteConfig(t, "paris", ""), c))
	}
}

func TestMeshConflictsNameBothPlaces(t *testing.T) {
	t.Setenv("FIRST", "q")
	m := received(t, "m.yaml", meshSample)
	for local, line := range map[string]int{
		"address: [{prefix: q}]": 2,
		"linkRoute: [{prefix: orders, direction: in, connection: broker, addExternalPrefix: x}]": 3,
		"exchange: [{name: x, address: other}]":                                                  4,
		"exchange: [{name: other, address: x}]":                                                  4,
		"policy: {maxConnections: 5}":                                                            6,
		"vhost: [{hostname: b}]":                                                                 7,
	} {
		c, problems := siteConfig(t, "rome", local).WithMesh(m)
		if text := problems.Error(); c != nil || !strings.HasPrefix(text, "site.yaml:4:") || !strings.Contains(text, fmt.Sprint("in mesh configuration m.yaml:", line)) {
			t.Errorf("%s: %s", local, text)
		}
	}
}

func TestMeshBesideLocalSections(t *testing.T) {
	t.Setenv("FIRST", "q")
	m := received(t, "m.yaml", meshSample)
	local := siteConfig(t, "rome", "policy: {enableVhostPolicy: yes}\naddress: [{prefix: own}]\nautoLink: [{address: q, direction: in}]")
	c, problems := local.WithMesh(m)
	if c == nil {
		t.Fatal(problems)
	}
	before, after := local.Warnings.Error(), c.Warnings.Error()
	for _, text := range []string{"there is no vhost", "set waypoint: yes"} {
		if !strings.Contains(before, text) || strings.Contains(after, text) {
			t.Errorf("the warning %q should end: before %q, after %q", text, before, after)
		}
	}
	if !strings.Contains(after, "the same policy is in mesh configuration m.yaml:6") || len(c.Addresses) != 3 {
		t.Errorf("warnings %q, addresses %v", after, c.Addresses)
	}
	if c, _ = c.WithMesh(nil); !c.Policy.Enabled || len(c.Addresses) != 1 || c.Warnings.Error() != before {
		t.Errorf("without the mesh: %+v", c)
	}
}

func TestDecodeMeshRefusesLocalMatters(t *testing.T) {
	for _, content := range []string{
		`{"sections":[{"name":"listener"}]}`, `{"sections":[{"name":"policy","values":{"policyDir":"/"}}]}`, `{"later":1}`, `[`,
	} {
		d := new(enroll.Document)
		d.Content = []byte(content)
		if _, err := DecodeMesh(d); err == nil {
			t.Errorf("%s is accepted", content)
		}
	}
}

// What "mesh show" prints must read back as the same configuration.
func FuzzMeshText(f *testing.F) {
	f.Setenv("FIRST", "q")
	f.Add(meshSample, true)
	f.Add("address {\n prefix: \"a b\"\n}\nvhost {\n hostname: a\n groups: {\"$${A}\": {\"users\": \"\\u00a0$${A}\"}}\n}\n", false)
	f.Fuzz(func(t *testing.T, text string, yaml bool) {
		file := map[bool]string{true: "m.yaml", false: "m.conf"}[yaml]
		if m, _, _ := readMeshText(file, text); m == nil {
			return
		}
		m := received(t, file, text)
		if again := received(t, "shown.conf", "# heading\n"+m.Text()); again.Text() != m.Text() {
			t.Errorf("the text\n%s\nbecomes\n%s", m.Text(), again.Text())
		}
	})
}
