package config

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// A value may name environment variables, in each syntax. What they contain is text, whatever it looks like.
func TestEnvironmentVariables(t *testing.T) {
	t.Setenv("POD_NAME", "sluice-0 }\nlistener { port: 1")
	t.Setenv("PORT", "15672")
	for file, text := range map[string]string{
		"a.conf": "router {\n id: R\n metadata: at ${POD_NAME}, $${POD_NAME}, ${user}\n}\nlistener {\n port: ${PORT}\n host: localhost\n}\n",
		"a.yaml": "router:\n  id: R\n  metadata: at ${POD_NAME}, $${POD_NAME}, ${user}\nlistener:\n  - port: ${PORT}\n    host: localhost\n",
		"a.json": `[["router", {"id": "R", "metadata": "at ${POD_NAME}, $${POD_NAME}, ${user}"}], ["listener", {"port": "${PORT}", "host": "localhost"}]]`,
	} {
		c, problems := Load([]string{write(t, file, text)}, Options{})
		if len(problems) > 0 {
			t.Fatalf("%s: %v", file, problems)
		}
		if want := "at sluice-0 }\nlistener { port: 1, ${POD_NAME}, ${user}"; c.Router.Metadata != want {
			t.Errorf("%s: %q, want %q", file, c.Router.Metadata, want)
		}
		if len(c.Listeners) != 1 || c.Listeners[0].Port != "15672" {
			t.Errorf("%s: %+v", file, c.Listeners)
		}
	}
}

// write returns the path of a new file.
func write(t *testing.T, name, text string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), name)
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// Requests to management cannot read the environment.
func TestNoEnvironmentInRequests(t *testing.T) {
	t.Setenv("SECRET", "x")
	if c := load(t, "request.json", `[["router", {"id": "R", "metadata": "${SECRET}"}]]`); c.Router.Metadata != "${SECRET}" {
		t.Errorf("%q", c.Router.Metadata)
	}
}

// A variable that is not set is one mistake, with its place.
func TestMissingEnvironmentVariable(t *testing.T) {
	_, problems := Load([]string{write(t, "a.conf", "router {\n shutdownTimeoutSeconds: ${SLUICE_NOT_THERE}\n}\n")}, Options{})
	got := problems.Error()
	if want := "a.conf:2:26: error: the environment variable SLUICE_NOT_THERE is not set"; !strings.Contains(got, want) || problems.Mistakes() != 1 {
		t.Errorf("%s", got)
	}
}
