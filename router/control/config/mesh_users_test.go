package config

import (
	"fmt"
	"strings"
	"testing"

	"sluice/router/control/auth"
)

func TestMeshPasswordIsAsMeantOrRefused(t *testing.T) {
	t.Setenv("LINE", "k9Tr\n")
	t.Setenv("RETURN", "k9Tr\r")
	t.Setenv("ODD", `'k#9\tr;`)
	for written, want := range map[string]auth.Secret{
		`"k#9Tr"`: "k#9Tr", `k9Tr # note`: "k9Tr", `"k9Tr;"`: "k9Tr;", `k\\t9`: `k\t9`, "env:ODD": `'k#9\tr;`,

		`k#9Tr`: "", `k9Tr#`: "", `'k9Tr'`: "", `“k9Tr”`: "", `k9Tr;`: "", `k\t9Tr`: "", `"k\t9Tr"`: "",
		"k9Tr\u00a0": "", "env:LINE": "", "env:RETURN": "", "${LINE}": "",
	} {
		m, users, problems := readMeshText("m.conf", "user {\nname: a\npassword: "+written+"\n}\n")
		switch {
		case (m == nil) != (want == ""), strings.Contains(problems.Error(), "9Tr"):
			t.Errorf("%s: the problems are %q", written, problems.Error())
		case m != nil && users[0].Password != want:
			t.Errorf("%s: got %q", written, users[0].Password.Reveal())
		}
	}
	got := warningsOf("x.conf", "connector {\nsaslUsername: a\nsaslPassword: env:LINE\n}\n")
	if !strings.Contains(got, "variable LINE") {
		t.Errorf("a connector's warnings are %q", got)
	}
}

func TestSizeOfVerifiersIsPredicted(t *testing.T) {
	users := []auth.NewUser{{Name: "ann", Password: "a"}, {Name: "bob", Password: "a longer one"}}
	for n := 1; n <= len(users); n++ {
		file, err := auth.BuildUsers(nil, users[:n], nil)
		if want := usersHeaderBytes + n*(len("ann")+userBytes); err != nil || len(file) != want {
			t.Errorf("%d users take %d bytes, want %d: %v", n, len(file), want, err)
		}
	}
}

func TestTooManyMeshUsers(t *testing.T) {
	for n, refused := range map[int]bool{2700: false, 3000: true} {
		var text []byte
		for i := range n {
			text = fmt.Appendf(text, "user {\nname: user%d\npassword: p\n}\n", i)
		}
		m, _, problems := readMeshText("m.conf", string(text))
		if (m == nil) != refused || strings.Contains(problems.Error(), "has 3000 users") != refused {
			t.Errorf("%d users: %v", n, problems)
		}
	}
}
