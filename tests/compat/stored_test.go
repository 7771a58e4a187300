package compat

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/Azure/go-amqp"

	"sluice/tests/harness"
)

// The files that each release has written open whole. testdata/stored/README.md describes them.
func TestStoredFiles(t *testing.T) {
	harness.SkipQuickRun(t, "the stored files of every release")
	t.Parallel()
	current := version{name: "current", binary: harness.Path(t)}
	for _, r := range releases {
		for _, kind := range []struct {
			name, since string
			check       func(*testing.T, stored, version)
		}{
			{"users", "0.1", checkUsers},
			{"contexts", "0.1", checkContexts},
			{"migrated", "0.1", checkMigrated},
			{"sites", "0.2", checkStoredSites},
			{"exports", "0.4", checkExports},
			{"dead letters", "0.6", checkDeadLetters},
		} {
			if r.since(kind.since) {
				t.Run(r.number+"/"+kind.name, func(t *testing.T) {
					t.Parallel()
					kind.check(t, r.unpack(t), current)
				})
			}
		}
	}
}

func parseJSON(t *testing.T, text string) (value any) {
	t.Helper()
	if err := json.Unmarshal([]byte(text), &value); err != nil {
		t.Fatalf("%v: %s", err, text)
	}
	return value
}

// includes reports whether the JSON value got has everything that want has. Objects may have more keys, and arrays may have more
// elements, in any order.
func includes(got, want any) bool {
	switch want := want.(type) {
	case map[string]any:
		object, _ := got.(map[string]any)
		for key, value := range want {
			if !includes(object[key], value) {
				return false
			}
		}
		return true
	case []any:
		array, _ := got.([]any)
		for _, value := range want {
			if !slices.ContainsFunc(array, func(element any) bool { return includes(element, value) }) {
				return false
			}
		}
		return true
	}
	return got == want
}

func wantIncluded(t *testing.T, what string, got, want any) {
	t.Helper()
	if want == nil || reflect.ValueOf(want).Len() == 0 {
		t.Errorf("%s: the stored files have nothing to compare", what)
	} else if !includes(got, want) {
		t.Errorf("%s:\n got %v\nwant %v", what, got, want)
	}
}

// repeat runs the command lines of a record, with further flags, and expects the recorded output.
func (s stored) repeat(t *testing.T, v version, recorded map[string]any, flags string) {
	t.Helper()
	if len(recorded) == 0 {
		t.Error("nothing is recorded")
	}
	for line, want := range recorded {
		wantIncluded(t, line, parseJSON(t, v.run(t, s.home, line+flags)), want)
	}
}

func (s stored) startWithUsers(t *testing.T, file string) *harness.Binary {
	return harness.Start(t, harness.Listeners("authenticatePeer: yes\nsaslUsersFile: "+filepath.Join(s.home, "users", file)))
}

func checkUsers(t *testing.T, s stored, v version) {
	for file, logins := range map[string][]string{
		"mixed": {"hashed --sasl plain", "clear --sasl plain", "alice --sasl plain", "zoë --sasl plain"},
		"scram": {"alice --sasl plain", "alice --sasl scram-sha-256", "zoë --sasl scram-sha-512"},
	} {
		r := s.startWithUsers(t, file)
		for _, login := range logins {
			line := "stat general --url " + r.URL() + " --user " + login
			v.run(t, s.home, line+" --password pass:secret")
			if _, err := v.try(t, s.home, line+" --password pass:wrong"); err == nil {
				t.Errorf("%s logs in with a wrong password", login)
			}
		}
	}
}

func checkContexts(t *testing.T, s stored, v version) {
	s.repeat(t, v, s.Contexts, "")
	// The context has a user, and the path of the password.
	const file = ".config/sluice/contexts.yaml"
	writeFile(t, s.home, file, strings.Replace(readFile(t, s.home, file), "127.0.0.1:3\n", s.startWithUsers(t, "scram").Addr()+"\n", 1))
	v.run(t, s.home, "stat general --context c")
}

func checkMigrated(t *testing.T, s stored, v version) {
	r := harness.Start(t, readFile(t, s.home, "migrated/sluice.conf"))
	s.repeat(t, v, s.Migrated, " --url "+r.URL())
}

// wantMeshSettings checks that a router has every setting of mesh.json. query returns its entities of a type.
func (s stored) wantMeshSettings(t *testing.T, where string, query func(entityType string) any) {
	t.Helper()
	for kind, sections := range parseJSON(t, readFile(t, s.home, "mesh.json")).(map[string]any) {
		switch kind {
		case "user": // only a login shows these
		case "address", "linkRoute":
			wantIncluded(t, where+": "+kind, query("org.apache.qpid.dispatch.router.config."+kind), sections)
		default:
			wantIncluded(t, where+": "+kind, query("org.apache.qpid.dispatch."+kind), sections)
		}
	}
}

// checkExports applies each export to a new mesh. An export has no passwords, so that mesh must have the users already.
func checkExports(t *testing.T, s stored, v version) {
	writeFile(t, s.home, "users.yaml", readFile(t, s.home, "mesh-before.json"))
	for _, file := range []string{"shown.conf", "shown.yaml", "shown.json"} {
		dir := file + ".site"
		v.run(t, s.home, fmt.Sprintf("mesh init bern --dir %s --listen 127.0.0.1:0 --http none --address 127.0.0.1:%d", dir, harness.FreePort(t)))
		r := v.startSite(t, s.home, dir, "")
		v.await(t, s.home, "mesh apply users.yaml --dir "+dir, "")
		v.run(t, s.home, "mesh apply exports/"+file+" --yes --dir "+dir)
		s.wantMeshSettings(t, file, func(entityType string) any {
			return parseJSON(t, v.run(t, s.home, "manage query --type "+entityType+" --url "+r.URL()))
		})
		if shown := v.run(t, s.home, "mesh show --dir "+dir); !strings.Contains(shown, "alice") || !strings.Contains(shown, "zoë") {
			t.Errorf("%s has lost a user:\n%s", file, shown)
		}
	}
}

func checkDeadLetters(t *testing.T, s stored, v version) {
	r := harness.Start(t, workQueues)
	ctx, cancel := context.WithTimeout(t.Context(), harness.Patience)
	defer cancel()
	worker, err := session(ctx, t, r).NewReceiver(ctx, "jobs", nil)
	must(t, err)
	line := "send jobs --url " + r.URL() + " --file failed.jsonl --resubmit"
	if !s.since("0.7") { // its lines lack the exact bytes, and its guide says to send their bodies
		if _, err := v.try(t, s.home, line); err == nil || !strings.Contains(err.Error(), `send its "body" without --resubmit`) {
			t.Errorf("--resubmit does not say what to do with these lines: %v", err)
		}
		writeFile(t, s.home, "bodies", savedBodies(t, readFile(t, s.home, "failed.jsonl")))
		line = "send jobs --url " + r.URL() + " --file bodies --lines"
	}
	sent := make(chan error, 1)
	go func() {
		_, err := v.try(t, s.home, line)
		sent <- err
	}()
	files, err := os.ReadDir(filepath.Join(s.home, "jobs"))
	must(t, err)
	for _, file := range files {
		var want amqp.Message
		must(t, want.UnmarshalBinary([]byte(readFile(t, s.home, "jobs/"+file.Name()))))
		got, err := worker.Receive(ctx, nil)
		must(t, err)
		must(t, worker.AcceptMessage(ctx, got))
		parts := func(m *amqp.Message) []any {
			if !s.since("0.7") {
				return []any{m.Value}
			}
			return []any{m.Value, m.Data, m.Properties, m.ApplicationProperties, m.Annotations["x-opt-origin"]}
		}
		if !reflect.DeepEqual(parts(got), parts(&want)) {
			t.Errorf("%s is resubmitted as %+v, want %+v", file.Name(), parts(got), parts(&want))
		}
	}
	must(t, <-sent)
}

// savedBodies returns a line with the body of each message that "receive --json" has saved.
func savedBodies(t *testing.T, saved string) string {
	var bodies strings.Builder
	for line := range strings.Lines(saved) {
		if body, ok := parseJSON(t, line).(map[string]any)["body"].(string); ok {
			bodies.WriteString(body + "\n")
		}
	}
	return bodies.String()
}
