package command

import (
	"maps"
	"strings"
	"testing"

	"sluice/cmd/internal/client"
)

func TestContextsFileIsReadWhole(t *testing.T) {
	var s Contexts
	if err := s.decode("---\n# empty\n---\ncurrent: b\ncontexts:\n  a: &a {user: alice}\n  b: *a\n---\n"); err != nil {
		t.Fatal(err)
	}
	if s.Contexts[s.Current]["user"] != "alice" {
		t.Errorf("got %+v", s)
	}
	if err := s.decode("contexts: {}\n---\n---\ncurrent: a\n"); err == nil || !strings.Contains(err.Error(), "line 4") {
		t.Errorf("second document: %v", err)
	}
}

func TestContextValuesStayAsWritten(t *testing.T) {
	for _, password := range []string{"0123", "1e3", "1.10", "0x1F", "True", "no", "\u00a0a\u00a0", "a\tb"} {
		var s Contexts
		err := s.decode("contexts:\n  007:\n    no-hostname: yes\n    password: " + password + "\n")
		if got := s.Contexts["007"]; err != nil || got["password"] != password || got["no-hostname"] != "true" {
			t.Errorf("%q: got %q, %v", password, got, err)
		}
	}
}

func TestContextMistakesGiveOnlyThePosition(t *testing.T) {
	for _, options := range []string{"password: sesame\n\tuser: a", "password: [sesame]", "password: *sesame", "password sesame", "pasword: sesame",
		"password: sesame\n    password: b", "no-hostname: sesame"} {
		var s Contexts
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
		var s, again Contexts
		if len(text) > 250 || s.decode(text) != nil {
			return
		}
		data, err := YAMLOf(&s)
		if err == nil {
			err = again.decode(string(data))
		}
		if err != nil || s.Current != again.Current || !maps.EqualFunc(s.Contexts, again.Contexts, maps.Equal) {
			t.Fatalf("rewritten as %q: %v", data, err)
		}
	})
}

// A password may contain any character, also those that end it in a valid URL.
func TestConcealedShowsNoPartOfASecret(t *testing.T) {
	for _, c := range []struct{ option, value, want string }{
		{"url", "amqp://a:open@sesame@h", "amqp://a:xxxxx@h"},
		{"url", "amqp://a:open@ses%ame@h", "xxxxx@h"},
		{"url", "amqp://a:open sesame@h:5672/q", "xxxxx@h:5672/q"},
		{"url", "amqp://a:op en@ses@ame@h", "xxxxx@h"},
		{"url", "a:open@sesame@h", "xxxxx@h"},
		{"url", "@h", "xxxxx@h"},
		{"url", "amqp://a:open@ses/ame@h", "xxxxx@h"},
		{"url", "amqp://a:open@ses#ame@h", "xxxxx@h"},
		{"url", "amqp://a:open@ses?ame@h", "xxxxx@h"},
		{"password", "sesame", "xxxxx"},
		{"ssl-password", "open env:sesame", "xxxxx"},
		{"password", "env:PASSWORD", "env:PASSWORD"},
		{"password", "file:/run/password", "file:/run/password"},
	} {
		if got := Concealed(c.option, c.value); got != c.want {
			t.Errorf("%s %q is shown as %q, want %q", c.option, c.value, got, c.want)
		}
	}
}

func TestInvalidURLHidesItsPassword(t *testing.T) {
	for _, url := range []string{"amqp://a:sesame#@h", "amqp://a:1/sesame@h", "http://a:sesame@h", "a:sesame@h/q", "amqp://a:sesame@"} {
		if err := client.CheckURL(url); err == nil || strings.Contains(err.Error()+Concealed("url", url), "sesame") {
			t.Errorf("%s: %v, shown as %s", url, err, Concealed("url", url))
		}
	}
}
