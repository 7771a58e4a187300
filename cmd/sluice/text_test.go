package main

import (
	"bytes"
	"maps"
	"strings"
	"testing"

	goamqp "github.com/Azure/go-amqp"

	"sluice/cmd/internal/client"
)

func TestContextValuesStayAsWritten(t *testing.T) {
	for _, password := range []string{"0123", "1e3", "1.10", "0x1F", "True", "no", "\u00a0a\u00a0", "a\tb"} {
		var s contexts
		err := s.decode("contexts:\n  007:\n    no-hostname: yes\n    password: " + password + "\n")
		if got := s.Contexts["007"]; err != nil || got["password"] != password || got["no-hostname"] != "true" {
			t.Errorf("%q: got %q, %v", password, got, err)
		}
	}
}

func TestContextMistakesGiveOnlyThePosition(t *testing.T) {
	for _, options := range []string{"password: sesame\n\tuser: a", "password: [sesame]", "password: *sesame", "password sesame", "pasword: sesame",
		"password: sesame\n    password: b", "no-hostname: sesame"} {
		var s contexts
		err := s.decode("contexts:\n  a:\n    " + options + "\n")
		if err == nil {
			err = s.unusable["a"]
		}
		if err == nil || strings.Contains(err.Error(), "sesame") || !strings.HasPrefix(err.Error(), "line ") {
			t.Errorf("%q: %v", options, err)
		}
	}
}

func FuzzContexts(f *testing.F) {
	f.Add("current: a\ncontexts:\n  a: &a\n    url: amqp://h\n    password: 0123\n  b:\n    <<: *a\n    user: \"\\e\"\n")
	f.Fuzz(func(t *testing.T, text string) {
		var s, again contexts
		if len(text) > 250 || s.decode(text) != nil {
			return
		}
		data, err := yamlOf(&s)
		if err == nil {
			err = again.decode(string(data))
		}
		if err != nil || s.Current != again.Current || !maps.EqualFunc(s.Contexts, again.Contexts, maps.Equal) {
			t.Fatalf("rewritten as %q: %v", data, err)
		}
	})
}

func TestPipedPassword(t *testing.T) {
	for _, saved := range []string{"a\u00a0", "\ufeffa\u00a0\r\n", "a\u00a0\r", "\xff\xfea\x00\xa0\x00\r\x00\n\x00"} {
		if got, err := firstLine(strings.NewReader(saved)); got != "a\u00a0" || err != nil {
			t.Errorf("%q: got %q, %v", saved, got, err)
		}
	}
}

func TestPeerTextIsEscapedExceptInPipedBodies(t *testing.T) {
	const text = "=\x1b[2J\u009b\u202e\r"
	show := func(format string, terminal bool) string {
		var b bytes.Buffer
		r := reporter{format: format, escape: terminal, stdout: &lineWriter{w: &b}}
		if err := r.printOrRelease(t.Context(), nil, &goamqp.Message{Value: text}); err != nil {
			t.Fatal(err)
		}
		return b.String()
	}
	if got := show("", false); got != text+"\n" {
		t.Errorf("piped body: %q", got)
	}
	outputs := []string{show("", true), show("json", false), show("yaml", false), client.Describe(&goamqp.Error{Condition: text, Description: text})}
	for _, format := range []string{"json", "yaml", "csv"} {
		var b bytes.Buffer
		l := listOutput{jsonOutput: &jsonOutput{w: &b, format: format}, columns: []string{text}}
		if err := l.add(map[string]any{text: []any{text}}); err != nil {
			t.Fatal(err)
		}
		outputs = append(outputs, b.String())
	}
	for _, got := range outputs {
		if strings.ContainsAny(got, "\x1b\u009b\u202e\r") || !strings.Contains(got, `\u202e`) {
			t.Errorf("got %q", got)
		}
	}
}

func TestInvalidURLHidesItsPassword(t *testing.T) {
	for _, url := range []string{"amqp://a:sesame#@h", "amqp://a:1/sesame@h", "http://a:sesame@h", "a:sesame@h/q", "amqp://a:sesame@"} {
		if err := client.CheckURL(url); err == nil || strings.Contains(err.Error()+concealed("url", url), "sesame") {
			t.Errorf("%s: %v, shown as %s", url, err, concealed("url", url))
		}
	}
}
