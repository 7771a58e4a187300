package main

import (
	"encoding/json"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"

	"sluice/cmd/internal/command/commandtest"
	"sluice/deploy"
)

// jsonSample matches a command in the guide, and the lines of JSON below it.
var jsonSample = regexp.MustCompile(`(?m)^\$ (sluice .*json.*)\n((?:\{.*\n)+)`)

// jsonSources has a function for each command whose JSON output the guide shows. The function runs the command in the
// situation of the sample, and returns its output.
var jsonSources = map[string]func(t *testing.T, command string) string{
	"sluice stat queues jobs/images -o json": func(t *testing.T, _ string) string {
		return afterSteps(t, "queues", "receiver A resizer tasks/images", "sluice send tasks/images job --count 12 --quiet",
			"sluice stat queues tasks/images -o json")
	},
	"sluice receive failed --json": func(t *testing.T, command string) string {
		return afterSteps(t, "queues", "sluice receive tasks/mail --count 1 --reject --quiet &",
			"sluice send tasks/mail hello --message-id m-17 --correlation-id c-4 --reply-to replies --content-type text/plain --property lang=en --quiet",
			"wait", command+" &", "sleep 2s", "interrupt")
	},
	"sluice check -o json router.yaml": func(t *testing.T, command string) string {
		t.Chdir(t.TempDir())
		noError(t, os.WriteFile("router.yaml", []byte("router: {id: A}\nlistener:\n  - {host: 127.0.0.1, port: 99999}\n"), 0o600))
		var stdout, stderr syncBuffer
		sluice(strings.Fields(command), &stdout, &stderr)
		return stdout.String()
	},
	"sluice run --log-format json": func(t *testing.T, command string) string {
		f, log, status := runFake(t, strings.Fields(command)[2:]...)
		kill(t, syscall.SIGTERM)
		<-f.stopping
		f.end <- nil
		<-status
		return log.String()
	},
}

// afterSteps runs the steps of a shellSession, and returns the output of the last one.
func afterSteps(t *testing.T, steps ...string) (output string) {
	commandtest.StartSignalHandling()
	synctest.Test(t, func(t *testing.T) {
		s := newShellSession(t)
		defer s.do("interrupt")
		for _, step := range steps {
			output = s.do(step)
		}
	})
	return output
}

// Scripts may rely on the keys that the guide shows. So each sample line must have the same keys, with values of the same
// types, as a line that its command prints.
func TestGuideShowsRealJSON(t *testing.T) {
	shown := map[string]bool{}
	for _, chapter := range deploy.Chapters() {
		for _, m := range jsonSample.FindAllStringSubmatch(strings.ReplaceAll(chapter.Text, "\r\n", "\n"), -1) {
			command, sample := m[1], m[2]
			shown[command] = true
			t.Run(command, func(t *testing.T) {
				run := jsonSources[command]
				if run == nil {
					t.Fatalf("%s.md has a sample that jsonSources lacks", chapter.Name)
				}
				output := run(t, command)
				printed := shapesOf(t, output)
				for _, shape := range shapesOf(t, sample) {
					if !slices.Contains(printed, shape) {
						t.Errorf("%s.md shows\n%s\nbut the command prints\n%s", chapter.Name, shape, output)
					}
				}
			})
		}
	}
	for command := range jsonSources {
		if !shown[command] {
			t.Errorf("the guide shows no output of %q", command)
		}
	}
}

// shapesOf returns each line of JSON in a text with sorted keys, and with the name of a type in place of each scalar.
func shapesOf(t *testing.T, text string) (shapes []string) {
	t.Helper()
	for line := range strings.Lines(text) {
		if strings.HasPrefix(line, "{") {
			var v any
			noError(t, json.Unmarshal([]byte(line), &v))
			shapes = append(shapes, fmt.Sprint(withTypeNames(v)))
		}
	}
	return shapes
}

func withTypeNames(v any) any {
	switch v := v.(type) {
	case map[string]any:
		for key := range v {
			v[key] = withTypeNames(v[key])
		}
		return v
	case []any:
		for i := range v {
			v[i] = withTypeNames(v[i])
		}
		return v
	}
	return fmt.Sprintf("%T", v)
}
