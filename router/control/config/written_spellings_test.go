package config

import (
	"fmt"
	"testing"
)

func TestConfTextOmitsNullInEverySpelling(t *testing.T) {
	for _, c := range []struct {
		section, attribute string
		omitted            bool
	}{
		{"listener", "maxFrameSize", true},
		{"listener", "max-frame-size", true},
		{"listener", "max_frame_size", true},
		{"auto-link", "external-address", true},
		{"auto_link", "externalAddress", true},
		{"listener", "require-ssl", false},
		{"listener", "unknown", false},
		{"unknown", "cost", false},
	} {
		want := c.section + " {\n    " + c.attribute + ":\n}\n"
		if c.omitted {
			want = c.section + " {\n}\n"
		}
		if got, problems := ConfText("a.json", fmt.Sprintf(`[[%q, {%q: null}]]`, c.section, c.attribute)); got != want || problems != nil {
			t.Errorf("%+v: got %q, %v", c, got, problems)
		}
	}
}

func TestSectionsHaveCanonicalNames(t *testing.T) {
	var got string
	for _, s := range Sections("a.conf", "auto-link {\n external_address: a\n no-such: b\n}\nno-such {\n max-frame-size: c\n}\n") {
		got += fmt.Sprintf("%s@%d", s.Name, s.Pos.Line)
		for _, a := range s.Settings {
			got += fmt.Sprintf(" %s=%s@%d", a.Name, a.Value, a.Pos.Line)
		}
		got += ";"
	}
	if want := "autoLink@1 externalAddress=a@2 no-such=b@3;no-such@5 max-frame-size=c@6;"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
