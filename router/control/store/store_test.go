package store

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"sluice/router/control/auth"
	"sluice/router/control/config"
	"sluice/router/control/tlsprofile"
)

func parse(t *testing.T, yaml string) *config.Config {
	t.Helper()
	c, problems := config.LoadText("r.yaml", yaml, config.Options{ID: "R"})
	if c == nil {
		t.Fatal(problems)
	}
	return c
}

// A step is "load YAML", "create YAML" or "delete ID". Sections may share a key if they have no name.
func TestMerge(t *testing.T) {
	link := func(external string) string {
		return "{address: q, direction: in, containerId: b, externalAddress: " + external + "}"
	}
	a, b, c := link("a"), link("b"), link("c")
	for name, test := range map[string]struct {
		steps []string
		want  string
	}{
		"deleted, dropped and added again": {[]string{"load " + a, "delete 1", "load " + b, "load " + a}, "[3a]"},
		"reordered":                        {[]string{"load " + a + "," + b, "load " + b + "," + a}, "[1a 2b]"},
		"the first of a key is dropped":    {[]string{"load " + a + "," + b, "load " + b}, "[2b]"},
		"one of two equal ones is deleted": {[]string{"load " + a + "," + a, "delete 1", "load " + a + "," + a}, "[2a]"},
		"created beside the file's":        {[]string{"load " + a, "create " + b, "load " + c}, "[2b 3c]"},
		"the file adds one beside it":      {[]string{"load " + a, "create " + b, "load " + a + "," + c}, "[1a 2b 3c]"},
		"adopted and dropped":              {[]string{"create " + a, "load " + a + "," + b, "load " + b}, "[2b]"},
	} {
		s := New()
		for _, step := range test.steps {
			var err error
			switch op, arg, _ := strings.Cut(step, " "); op {
			case "load":
				_, err = s.Load(parse(t, "autoLink: ["+arg+"]"))
			case "create":
				_, err = s.AutoLinks.Create(parse(t, "autoLink: "+arg).AutoLinks[0])
			default:
				err = s.AutoLinks.Delete(s.AutoLinks.ID("id", arg), os.ErrNotExist)
			}
			if err != nil {
				t.Fatalf("%s: %s: %v", name, step, err)
			}
		}
		if got := fmt.Sprint(Map(s.AutoLinks, func(e *Entity[config.AutoLink]) string { return fmt.Sprint(e.ID, e.Value.ExternalAddress) })); got != test.want {
			t.Errorf("%s: %s, want %s", name, got, test.want)
		}
	}
}

func TestFileDisplacesAConflictingEntity(t *testing.T) {
	s := New()
	_, err := s.Exchanges.Create(config.Exchange{Name: "managed", Address: "x"})
	_, err2 := s.Load(parse(t, "exchange: {name: file, address: x}"))
	if all := s.Exchanges.Values(); err != nil || err2 != nil || len(all) != 1 || all[0].Name != "file" {
		t.Error(all, err, err2)
	}
}

func TestPasswordsCountButAreNotHashed(t *testing.T) {
	for _, section := range []func(string) any{
		func(p string) any { return config.Connector{SASLPassword: auth.Secret(p)} },
		func(p string) any { return config.SSLProfile{Spec: tlsprofile.Spec{Password: "pass:" + p}} },
	} {
		if a, b := digestOf(section("a")), digestOf(section("b")); a == b || a.String() != b.String() {
			t.Errorf("%T: %v and %v", section(""), a, b)
		}
	}
}
