package brokers

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"sluice/tests/harness"
)

// TestWalkthrough runs the commands of the guide's walk-through, on free ports.
func TestWalkthrough(t *testing.T) {
	r := sharedRabbit(t)
	queue := unique("orders")
	r.declare(t, "/queues/"+queue, quorum)
	page, err := os.ReadFile(filepath.Join(harness.Root(), "deploy/guide/walkthrough.md"))
	must(t, err)
	edits := []string{"/queues/orders", "/queues/" + queue, "5672", strconv.Itoa(r.port)}
	for _, port := range []string{"55671", "5671", "5673", "5674"} {
		edits = append(edits, port, strconv.Itoa(harness.FreePort(t)))
	}
	s := newShell(t)
	blocks := regexp.MustCompile("(?s)(?:(?:Save|Append) this (?:as|to) `([^`]+)`:\n\n)?```(\\w+)\n(.*?)```")
	for _, block := range blocks.FindAllStringSubmatch(strings.NewReplacer(edits...).Replace(string(page)), -1) {
		file, language, text := block[1], block[2], block[3]
		switch {
		case file != "":
			s.append(file, text)
		case language == "console":
			for _, step := range strings.Split("\n"+text, "\n$ ")[1:] {
				line, output, _ := strings.Cut(step, "\n")
				s.run(line, output)
			}
		case strings.HasPrefix(text, "curl "): // declares the queue, which this test has done
		default:
			t.Fatalf("this block is neither a file nor commands:\n%s", text)
		}
	}
	if s.checked < 3 {
		t.Errorf("only %d outputs were compared", s.checked)
	}
}

// A shell runs lines as a user would in one terminal, which a file stands for.
type shell struct {
	t        *testing.T
	dir      string
	env      []string
	terminal *os.File
	checked  int
}

func newShell(t *testing.T) *shell {
	s, bin := &shell{t: t, dir: t.TempDir()}, t.TempDir()
	must(t, os.Symlink(harness.Path(t), filepath.Join(bin, "sluice")))
	s.env = append(os.Environ(), "PATH="+bin+":"+os.Getenv("PATH"), "XDG_CONFIG_HOME="+t.TempDir(), "SLUICE_CRASH_DIR=none")
	var err error
	s.terminal, err = os.OpenFile(filepath.Join(bin, "terminal"), os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o600)
	must(t, err)
	t.Cleanup(func() { _ = s.terminal.Close() })
	return s
}

func (s *shell) screen() string {
	text, err := os.ReadFile(s.terminal.Name())
	must(s.t, err)
	return string(text)
}

func (s *shell) append(name, text string) {
	path := filepath.Join(s.dir, name)
	old, _ := os.ReadFile(path) // it may be new
	must(s.t, os.WriteFile(path, append(old, text...), 0o600))
}

func (s *shell) command(line string) *exec.Cmd {
	cmd := exec.CommandContext(s.t.Context(), "sh", "-c", "exec "+line)
	cmd.Dir, cmd.Env, cmd.Stdout, cmd.Stderr = s.dir, s.env, s.terminal, s.terminal
	return cmd
}

// run wants line to succeed. It repeats one whose output is shown until that appears, since a user is
// slower than routers are at connecting and subscribing.
func (s *shell) run(line, output string) {
	if setting, ok := strings.CutPrefix(line, "export "); ok {
		s.env = append(s.env, setting)
		return
	}
	start := len(s.screen())
	if job, ok := strings.CutSuffix(line, " &"); ok {
		cmd := s.command(job)
		must(s.t, cmd.Start())
		s.t.Cleanup(func() { _ = cmd.Wait() }) // the test's context has ended it
		if strings.HasPrefix(job, "sluice run") && !harness.Eventually(harness.Patience, func() bool { return strings.Contains(s.screen()[start:], "router ready") }) {
			s.t.Fatalf("%s: not ready\n%s", line, s.screen())
		}
		return
	}
	output = regexp.MustCompile(`^\[\S+\] `).ReplaceAllString(output, "") // only a real terminal shows the topic
	if output = strings.TrimSpace(output); output != "" {
		s.checked++
	}
	want := regexp.MustCompile("(?m)^" + regexp.MustCompile(`\d{14}`).ReplaceAllLiteralString(regexp.QuoteMeta(output), `\d{14}`))
	if !harness.Eventually(harness.Patience, func() bool {
		if err := s.command(line).Run(); err != nil {
			s.t.Fatalf("%s: %v\n%s", line, err, s.screen())
		}
		return want.MatchString(s.screen()[start:])
	}) {
		s.t.Fatalf("%s: the output lacks %q\n%s", line, output, s.screen())
	}
}
