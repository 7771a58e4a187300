package incidents

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"sluice/tests/harness"
	"sluice/tests/harness/browser"
)

func TestMain(m *testing.M) {
	code := m.Run()
	harness.Cleanup()
	os.Exit(code)
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// A watch is what somebody has who watches a mesh: the command line, the web console, and Prometheus.
type watch struct {
	t          *testing.T
	mesh       *harness.Mesh
	prometheus string // its address
	console    *browser.Page
}

var waits = regexp.MustCompile(`(?m)^(\s+for: )\d+[ms]$`)

// newWatch starts Prometheus, and opens the console.
func newWatch(t *testing.T, m *harness.Mesh) *watch {
	t.Helper()
	w := startPrometheus(t, m)
	w.console = browser.Open(t, "http://"+m.Web("oslo"))
	return w
}

// startPrometheus returns a watch without a console. Prometheus has the rules of deploy/alerts.yaml, whose alerts wait for a second instead
// of minutes.
func startPrometheus(t *testing.T, m *harness.Mesh) *watch {
	t.Helper()
	program := harness.Tool(t, "prometheus")
	rules, err := os.ReadFile(filepath.Join(harness.Root(), "deploy", "alerts.yaml"))
	must(t, err)
	dir := t.TempDir()
	must(t, os.WriteFile(filepath.Join(dir, "alerts.yaml"), waits.ReplaceAll(rules, []byte("${1}1s")), 0o600))
	var targets []string
	for _, name := range m.Names() {
		targets = append(targets, m.Web(name))
	}
	must(t, os.WriteFile(filepath.Join(dir, "prometheus.yaml"), []byte(fmt.Sprintf(`
global: {scrape_interval: 1s, evaluation_interval: 1s}
rule_files: [alerts.yaml]
scrape_configs:
  - job_name: sluice
    static_configs: [{targets: ["%s"]}]
`, strings.Join(targets, `","`))), 0o600))
	w := &watch{t: t, mesh: m, prometheus: fmt.Sprintf("127.0.0.1:%d", harness.FreePort(t))}
	var log bytes.Buffer
	cmd := exec.Command(program, "--config.file="+filepath.Join(dir, "prometheus.yaml"), "--storage.tsdb.path="+filepath.Join(dir, "data"), "--web.listen-address="+w.prometheus)
	cmd.Stdout, cmd.Stderr = &log, &log
	must(t, cmd.Start())
	t.Cleanup(func() {
		cmd.Process.Signal(os.Interrupt)
		cmd.Wait()
		if t.Failed() {
			t.Logf("log of Prometheus:\n%s", log.String())
		}
	})
	return w
}

// sluice runs a command, which asks the router oslo.
func (w *watch) sluice(args ...string) (stdout string, status int) {
	w.t.Helper()
	cmd := exec.Command(harness.Path(w.t), args...)
	cmd.Env = append(os.Environ(), "SLUICE_URL=amqp://"+w.mesh.Addr("oslo"))
	var stderr strings.Builder
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if exit := (*exec.ExitError)(nil); err != nil && !errors.As(err, &exit) {
		w.t.Fatal(err)
	}
	if status := cmd.ProcessState.ExitCode(); status > 1 {
		w.t.Logf("sluice %s: exit status %d, %s", strings.Join(args, " "), status, stderr.String())
	}
	return string(out), cmd.ProcessState.ExitCode()
}

// problemBlock matches a problem: its start, cause, advice and command.
var problemBlock = regexp.MustCompile(`(?m)^(?:CRITICAL|WARNING): .*?(?:, since ([^()]*))?\)\n  (.*)\n  (.*)\n    (.*)$`)

// problems are those of "sluice stat problems" for the whole mesh, each joined into one line.
func (w *watch) problems() []string {
	w.t.Helper()
	out, status := w.sluice("stat", "problems", "--all")
	var lines []string
	for _, m := range problemBlock.FindAllStringSubmatch(out, -1) {
		line := strings.Join(m[2:], " ")
		if m[1] != "" {
			line = "Since " + m[1] + ", " + line
		}
		lines = append(lines, line)
	}
	if (len(lines) > 0) != (status == 1) {
		w.t.Errorf("exit status %d with the problems %q", status, lines)
	}
	return lines
}

// alerts are the summaries of those that are on, by their names.
func (w *watch) alerts() map[string][]string {
	on := make(map[string][]string)
	var reply struct {
		Data struct {
			Alerts []struct {
				Labels, Annotations map[string]string
				State               string
			}
		}
	}
	w.ask("alerts", &reply)
	for _, a := range reply.Data.Alerts {
		if a.State == "firing" {
			name := a.Labels["alertname"]
			on[name] = append(on[name], a.Annotations["summary"])
		}
	}
	return on
}

// ask asks Prometheus. There is no answer while it starts.
func (w *watch) ask(path string, reply any) {
	res, err := http.Get("http://" + w.prometheus + "/api/v1/" + path)
	if err != nil {
		return
	}
	defer res.Body.Close()
	if body, err := io.ReadAll(res.Body); err == nil {
		json.Unmarshal(body, reply)
	}
}

// watched tells whether Prometheus has seen all routers.
func (w *watch) watched() bool {
	var reply struct {
		Data struct {
			Result []any
		}
	}
	w.ask("query?query=sluice_info", &reply)
	return len(reply.Data.Result) == len(w.mesh.Names())
}

// told waits until a line of "sluice stat problems" and an alert say what is wrong; summary is how the latter begins. It returns the
// line.
func (w *watch) told(problem, alert, summary string) (line string) {
	w.t.Helper()
	match := regexp.MustCompile(problem)
	var lines []string
	var on map[string][]string
	if !harness.Eventually(harness.Patience, func() bool {
		lines, on = w.problems(), w.alerts()
		i := slices.IndexFunc(lines, match.MatchString)
		if i >= 0 {
			line = lines[i]
		}
		return i >= 0 && slices.ContainsFunc(on[alert], func(s string) bool { return strings.HasPrefix(s, summary) })
	}) {
		w.t.Fatalf("want the problem %s and the alert %s %q, have\n%s\nand %v", problem, alert, summary, strings.Join(lines, "\n"), on)
	}
	text, _, _ := strings.Cut(line, ". ")
	if since, rest, found := strings.Cut(text, ", "); found && strings.HasPrefix(since, "Since ") {
		text = rest
	}
	// The console begins a sentence with a capital, and names a lost router in the heading.
	text = strings.NewReplacer("the certificate of", "The certificate of", "router rome is lost: it", "Router rome is lost\nIt").Replace(text)
	w.console.WaitFor(strings.Split(text, "\n")...)
	return line
}

// well waits until nothing is wrong any more.
func (w *watch) well(when string) {
	w.t.Helper()
	var lines []string
	var on map[string][]string
	if !harness.Eventually(harness.Patience, func() bool {
		lines, on = w.problems(), w.alerts()
		return len(lines) == 0 && len(on) == 0 && w.watched()
	}) {
		w.t.Fatalf("%s, there still are\n%s\nand %v", when, strings.Join(lines, "\n"), on)
	}
	w.console.WaitFor("No problems found")
}

// next runs the command at the end of a line.
func (w *watch) next(line string) string {
	w.t.Helper()
	_, command, found := strings.Cut(line, ": sluice ")
	if !found {
		w.t.Fatalf("there is no command in %q", line)
	}
	out, status := w.sluice(strings.Fields(command)...)
	if status != 0 {
		w.t.Errorf("sluice %s: exit status %d", command, status)
	}
	return strings.TrimSpace(out)
}
