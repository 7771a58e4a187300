package config

import (
	"strings"
	"testing"
)

// secretLayouts are files with a password. S is its section, P the preceding attribute, and % the password with its name.
var secretLayouts = map[string]string{
	"x.conf":     "S {\n  P: 1\n  %\n  name: n\n}\n",
	"last.conf":  "S {\n  %\n}\nlog {\n  module: DEFAULT\n}\n",
	"block.yaml": "S:\n  P: 1\n  %\n  name: n\n",
	"list.yaml":  "S:\n- P: 1\n  %\n",
	"flow.yaml":  "S: [{P: 1, %, name: n}]\n",
	"last.yaml":  "S: {%}\n",
	"x.json":     `{"S": {"P": 1, %, "name": "n"}}`,
	"pairs.json": "[[\"S\", {\n%\n}]]",
}

// mistypedSecrets returns the ways to mistype an attribute with the password Qzx7Wvk9.
func mistypedSecrets(name string) (lines []string) {
	inside := strings.Fields(`, ,, : ; # " ' "," ": ":" ", '' \ \" { } [ ] }, },{ ,{ ,[ ] ], ,* ,& ,! ,? ,Qzx7, ,Qzx7: ${Q} $ % @ | = - “`)
	inside = append(inside, " ", ", ", ": ", " #", "\t", "\n", "\n  ", "\n    ", "\n- ", "\n}", ",\n  ", "\n  Qzx7: ", "\nQzx7: ", "\n  Qzx7 ", ", Qzx7: ", "${QZX7}")
	for _, key := range []string{name, `"` + name + `"`} {
		for _, quote := range []string{"", `"`, "'"} {
			for _, text := range inside {
				lines = append(lines, key+": "+quote+"Qzx7"+text+"Wvk9"+quote, key+": "+quote+text+"Wvk9"+quote)
			}
		}
	}
	for _, key := range []string{name, `"` + name + `"`, `"` + name, name + `"`, "  " + name, "'" + name + "'", "//" + name, name[:len(name)-2] + "d"} {
		for _, colon := range []string{"", " ", ":", "::", ";", "; ", "=", " = ", ",", ", ", ".", "-", " - ", "：", ":\n", "\n", ": ", ": {", ": ["} {
			for _, value := range []string{"Qzx7Wvk9", `"Qzx7Wvk9"`, `Qzx7Wvk9"`, `"Qzx7Wvk9`, "Qzx7,Wvk9", "Qzx7,Qzx7}", "“Qzx7 Wvk9”"} {
				lines = append(lines, key+colon+value)
			}
		}
	}
	return lines
}

func TestMistypedPasswordsAreNeverQuoted(t *testing.T) {
	failures := 0
	for i, secret := range [][3]string{
		{"connector", "cost", "saslPassword"}, {"sslProfile", "ciphers", "password"}, {"proxyProfile", "host", "password"}, {"user", "name", "password"},
	} {
		for file, layout := range secretLayouts {
			for j, line := range mistypedSecrets(secret[2]) {
				if j%4 != i { // each attribute gets another sample, which keeps the test quick
					continue
				}
				text := strings.NewReplacer("S", secret[0], "P", secret[1], "%", line).Replace(layout)
				r := new(reporter)
				sections := expand(parseText(file, text, r), r)
				if secret[0] == userSection {
					_, _, _ = (&meshLoader{reporter: r}).load(file, sections)
				} else {
					_, _ = assemble(sections, Options{ID: "R"}, r)
				}
				got := strings.ToLower(append(r.mistakes, r.warnings...).Error())
				if strings.Contains(got, "qzx7") || strings.Contains(got, "wvk9") {
					failures++
					t.Errorf("%q:\n%s", text, got)
				}
				if failures > 20 {
					t.FailNow()
				}
			}
		}
	}
}

func TestErrorsNearAPasswordGivePlaceAndRemedy(t *testing.T) {
	const hidden = `error: this text is not valid here, and is not shown because it may be a part of a password. Write a password on one line, as NAME: "PASSWORD"`
	for text, want := range map[string]string{
		"connector: {saslPassword: abc,defg}":                "x.yaml:1:31: " + hidden,
		"connector: {saslPassword: abc, saslUsernam: u}":     `x.yaml:1:32: error: connector has no attribute "saslUsernam"; did you mean saslUsername?`,
		"connector: {saslPassword: abc, addr: h}":            `connector has no attribute "addr"; did you mean host?`,
		"connector: {saslPasword: abc}":                      `connector has no attribute "saslPasword"; did you mean saslPassword?`,
		"connector: {saslPassword: abc, port: 1, colour: 2}": `connector has no attribute "colour"`,
		"connector: {saslPassword: abc}\nqueues: {a: 1}":     `there is no section "queues"`,
	} {
		if got := mistakesOf("x.yaml", text); !strings.Contains(got, want) {
			t.Errorf("%s: got %s, want %s", text, got, want)
		}
	}
}

func TestPasswordWithMisspelledNameIsNeverQuoted(t *testing.T) {
	for _, typo := range strings.Fields("Passwrod Passowrd Paswsord Psasword aPssword Passwodr Passwor Pssword Passwprd Passsword") {
		for _, layout := range []string{
			"connector: {host: 127.0.0.1, saslUsername: u, sasl%: a,hunter2}",
			"connector: {sasl% hunter2}",
			"connector:\n  cost: 1\n    sasl% hunter2\n",
		} {
			text := strings.ReplaceAll(layout, "%", typo)
			if got := mistakesOf("x.yaml", text); strings.Contains(got, "hunter2") {
				t.Errorf("%q: %s", text, got)
			}
		}
	}
}

func TestPasswordAfterAGuessedNameOrAWrongColonIsNeverQuoted(t *testing.T) {
	for _, line := range []string{
		"secretKey: a,hunter2", "secret_key=hunter2", "clientSecret hunter2", "saslPassword：hunter2: x", "saslPassword.hunter2: x",
	} {
		if got := mistakesOf("x.yaml", "connector: {"+line+"}"); strings.Contains(got, "hunter2") {
			t.Errorf("%q: %s", line, got)
		}
	}
}

func TestOrdinaryNamesHideNoWarning(t *testing.T) {
	layouts := map[string]string{
		"flow.yaml":  "policy: {enableVhostPolicy: yes}\nvhost:\n- hostname: h\n  groups:\n    %: {users: ann, targets: \"a/#, %\", remoteHosts: \"*\"}\n    clerks: {users: bob}\n",
		"block.yaml": "policy: {enableVhostPolicy: yes}\nvhost:\n- hostname: h\n  groups:\n    %:\n      users: ann\n      remoteHosts: \"*\"\n      targets: a/#, %\n    clerks:\n      users: bob\n",
		"x.json":     `{"policy": {"enableVhostPolicy": true}, "vhost": {"hostname": "h", "groups": {"%": {"users": "ann", "targets": "a/#, %", "remoteHosts": "*"}, "clerks": {"users": "bob"}}}}`,
		"x.conf":     "policy {\n enableVhostPolicy: yes\n}\nvhost {\n hostname: h\n groups: {\n  %: {\n   users: ann\n   remoteHosts: *\n   targets: \"a/#, %\"\n  }\n  clerks: {\n   users: bob\n  }\n }\n}\n",
	}
	for _, group := range strings.Fields("secretaries password-reset discrete-io top-secret reset-password passwords passport") {
		for file, layout := range layouts {
			c, problems := LoadText(file, strings.ReplaceAll(layout, "%", group), Options{ID: "R"})
			if c == nil {
				t.Fatal(problems)
			}
			got := ""
			for _, p := range c.Warnings {
				got += p.Text + "\n"
			}
			if strings.Contains(got, hiddenText) || !strings.Contains(got, "has no remoteHosts") || !strings.Contains(got, "is not a pattern") {
				t.Errorf("%s with the group %s:\n%s", file, group, got)
			}
		}
	}
}

func TestUnknownSettingInAGroupAboutPasswordsIsNamed(t *testing.T) {
	got := mistakesOf("x.yaml", "vhost: {hostname: h, groups: {password-reset: {colour: red}}}")
	if !strings.Contains(got, `no attribute "colour"`) {
		t.Error(got)
	}
}

func TestUnknownSettingAfterACompletePasswordIsNamed(t *testing.T) {
	t.Setenv("PW", "x")
	for file, layout := range map[string]string{
		"block.yaml": "connector:\n  host: h\n  saslPassword: %\n  virtualHost: prod\n",
		"flow.yaml":  "connector: {host: h, saslPassword: %, virtualHost: prod}\n",
		"map.yaml":   "connector:\n  host: h\n  saslPassword: %\n  virtualHost: {name: prod}\n",
		"x.conf":     "connector {\n  host: h\n  saslPassword: %\n  virtualHost: prod\n}\n",
		"x.json":     `{"connector": {"host": "h", "saslPassword": %, "virtualHost": "prod"}}`,
	} {
		passwords := []string{`"env:PW"`, `"file:/run/secrets/pw"`, `"${PW}"`, `"a, \"b"`}
		if file != "x.json" {
			passwords = append(passwords, "env:PW", "file:/run/secrets/pw")
		}
		for _, password := range passwords {
			got := mistakesOf(file, strings.ReplaceAll(layout, "%", password))
			if !strings.Contains(got, `connector has no attribute "virtualHost"`) {
				t.Errorf("%s with %s: %s", file, password, got)
			}
		}
	}
	if got := mistakesOf("x.yaml", "connector: {saslPasswordCommand: vault}"); !strings.Contains(got, `no attribute "saslPasswordCommand"`) {
		t.Errorf("a guessed setting: %s", got)
	}
}
