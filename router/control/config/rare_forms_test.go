package config

import (
	"fmt"
	"strings"
	"testing"
)

// reportOf returns the mistakes and warnings of a configuration.
func reportOf(file, text string) string {
	c, problems := LoadText(file, text, Options{})
	if c != nil {
		problems = append(problems, c.Warnings...)
	}
	return problems.Error()
}

func TestWhenAProblemIsReported(t *testing.T) {
	const (
		login = "connector: {host: broker, port: 1, saslUsername: u, saslPassword: 'pass:p', saslMechanisms: %s}"
		own   = "listener: {host: 0.0.0.0, port: 7}\nconnector: {host: '%s', port: 7}"
		dead  = "address: [{prefix: q, workQueue: yes, deadLetterAddress: d}, {prefix: d, waypoint: yes, distribution: %s}]"
	)
	for _, c := range []struct{ format, reported, silent, text string }{
		{login, "PLAIN", "SCRAM-SHA-256", "in clear text"},
		{own, "127.0.0.1", "::1", "would connect to itself"},
		{dead, "multicast", "closest", "is neither a work queue nor"},
		{"linkRoute: {direction: in, %s}", "containerId: c", "prefix: [a]", "neither the attribute prefix nor pattern"},
		{"%s: {}", "allocator", "listener", "the router makes such entities itself"},
		{"listener: {stripAnnotations: %s}", "true", "false", "stripAnnotations"},
		{"listener: {%s: 1}", "workQueue", "deliveriesIngress", "is an attribute of"},
	} {
		for value, want := range map[string]bool{c.reported: true, c.silent: false} {
			text := fmt.Sprintf(c.format, value)
			if got := reportOf("a.yaml", text); strings.Contains(got, c.text) != want {
				t.Errorf("%s: got %q; want %q in it: %v", text, got, c.text, want)
			}
		}
	}
}

func TestChainOfDeadLettersIsLimited(t *testing.T) {
	for links, valid := range map[int]bool{8: true, 9: false} {
		text := fmt.Sprintf("address:\n- {prefix: q%d, workQueue: yes}\n", links)
		for i := range links {
			text += fmt.Sprintf("- {prefix: q%d, workQueue: yes, deadLetterAddress: q%d}\n", i, i+1)
		}
		if got := reportOf("a.yaml", text); strings.Contains(got, "more than 8 queues") == valid {
			t.Errorf("%d links: got %q", links, got)
		}
	}
}

func TestRareFormsOfTheConfSyntax(t *testing.T) {
	const want = "listener {\n    port: 7\n}\n"
	for _, text := range []string{
		"listener\f{\n\vport:\f7\v\n}\n",
		"listener {\r\n port: 7 \r\r\n}\r\n",
		"listener {\n port: 7\n},\n",
	} {
		if got, problems := ConfText("a.conf", text); got != want {
			t.Errorf("%q: got %q, %v", text, got, problems)
		}
	}
	for end, valid := range map[string]bool{",": true, " # note": true, " x": false} {
		if _, problems := ConfText("a.conf", "listener {\n openProperties: {\"a\": 1}"+end+"\n}\n"); (problems == nil) != valid {
			t.Errorf("%q after a map: got %v", end, problems)
		}
	}
}

func TestMeaningOfJSONEscapes(t *testing.T) {
	for text, want := range map[string]string{
		`\b`: "\b 2", `\f`: "\f 2", `\r`: "\r 2", `\/`: "/ 2", `\q`: " 0", `\u00e9`: "é 6", `\u00g9`: " 0",
		`\ud83d\ude00`: "\U0001f600 12", `\ud83d\uzzzz`: "\ufffd 6", `\ud83d\u0041`: "\ufffd 6",
	} {
		if meaning, size := jsonEscape(text); fmt.Sprint(meaning, " ", size) != want {
			t.Errorf("%s: got %q and %d, want %q", text, meaning, size, want)
		}
	}
}

func TestUserAsAWordOfAPattern(t *testing.T) {
	for pattern, want := range map[string]bool{
		"${user}": true, "${user}.a": true, "${user}/a": true, "a.${user}": true, "a/${user}": true,
		"${user}a": false, "a${user}": false, "a.${user}.b": false,
	} {
		if got := userToken(pattern); got != want {
			t.Errorf("%s: got %v", pattern, got)
		}
	}
}

func TestAdviceForAHostWithOtherParts(t *testing.T) {
	for text, want := range map[string]string{"amqp://h": "; use host: h", "u@h:1": "; use host: h and port: 1", "u@h:": "", "h": ""} {
		if got := apart(text); got != want {
			t.Errorf("%s: got %q, want %q", text, got, want)
		}
	}
}

func TestWordsForNoAndAllComponents(t *testing.T) {
	if none, all := Components(0).String(), Components(allComponents).String(); none != "none" || all != "all" {
		t.Errorf("got %s and %s", none, all)
	}
}

func TestSuggestsTheSASLAttribute(t *testing.T) {
	for text, want := range map[string]string{
		"listener: {host: localhost, usersFile: u}": "did you mean saslUsersFile?",
		"connector: {port: 1, username: u}":         "did you mean saslUsername?",
		"connector: {port: 1, password: p}":         "did you mean saslPassword?",
	} {
		if got := reportOf("a.yaml", text); !strings.Contains(got, want) {
			t.Errorf("%s: %s", text, got)
		}
	}
}
