package config

import (
	"strings"
	"testing"
)

func TestWildcardsInPermissions(t *testing.T) {
	for rule, want := range map[string]string{
		`targets: "t/${user}/#"`:          `write "t/${user}, t/${user}/*" in targets`,
		`targets: a, t/# # all`:           `write "t, t/*" in targets`,
		`sources: "t.#"`:                  `write "t, t.*" in sources`,
		`sources: t.>`:                    `write "t, t.*" in sources`,
		`sources: t/**`:                   `write "t, t/*" in sources`,
		`sources: "#"`:                    `write "*" in sources`,
		`sources: t/#/a, b`:               `write sourcePattern: "t/#/a"`,
		`sources: t/+/a`:                  `write sourcePattern: "t/*/a"`,
		`sources: t/*/a`:                  `use sourcePattern`,
		`sources: t/${user}/+/a`:          `list names in sources`,
		`sourcePattern: t/+/a`:            `write "t/*/a"`,
		`sourcePattern: orders*`:          `only as a whole word`,
		`targetPattern: t/${user}/#`:      `write "t/${user}, t/${user}/*" in targets`,
		`sourcePattern: "topic://t/#"`:    `allows all that "#" does`,
		`sources: "topic://t/*"`:          `allows all that "*" does`,
		`sources: "amqp://host/t/*"`:      "",
		`sources: "c#, c++, t, t/*"`:      "",
		`sourcePattern: t/*/#, ${user}/#`: "",
	} {
		c, problems := LoadText("x.conf", "listener {\nhost: ::1\n}\npolicy {\nenableVhostPolicy: yes\n}\n"+
			"vhost {\nhostname: h\ngroups: {\ng: {\nusers: *\nremoteHosts: *\n"+rule+"\n}\n}\n}\n", Options{})
		if c != nil {
			problems = c.Warnings
		}
		if len(problems) != min(len(want), 1) || !strings.Contains(problems.Error(), want) {
			t.Errorf("%s: got %q, want %q", rule, problems.Error(), want)
		}
	}
}
