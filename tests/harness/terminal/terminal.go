package terminal

import (
	"bufio"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"sluice/tests/harness"
	"sluice/tests/harness/home"
)

// A Terminal is one bash in an empty directory, with sluice on its PATH. Its jobs end with the test.
type Terminal struct {
	Dir string
	// Varying matches the parts of a page's output whose digits differ from run to run. It may be nil.
	Varying *regexp.Regexp
	// Repeated matches the commands that are retried until their expected output appears. A person who types them is slow
	// enough for routers to connect and subscribe first, but the test is not. It may be nil.
	Repeated *regexp.Regexp
	// Compared counts the commands whose output was compared.
	Compared int

	t        *testing.T
	bin      string
	screen   string // the file that gets all output
	cwd      string
	keyboard io.Writer
	prompts  *os.File // gets the exit status and the directory after each command
}

// New starts the shell.
func New(t *testing.T) *Terminal {
	s := &Terminal{t: t, Dir: t.TempDir(), bin: t.TempDir()}
	s.Install("sluice", harness.Path(t))
	s.screen = filepath.Join(s.bin, "screen")
	screen, err := os.OpenFile(s.screen, os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o600)
	s.must(err)
	prompts, promptWriter, err := os.Pipe()
	s.must(err)
	s.prompts = prompts

	bash := exec.Command(harness.Tool(t, "bash"), "-o", "pipefail")
	bash.Dir, bash.Stdout, bash.Stderr, bash.ExtraFiles = s.Dir, screen, screen, []*os.File{promptWriter}
	bash.Env = append(os.Environ(), "PATH="+s.bin+":"+os.Getenv("PATH"), "SLUICE_CRASH_DIR=none")
	bash.Env = append(bash.Env, home.Env(t.TempDir())...)
	// Unbuffered Python writes a line and its newline separately, so another job's output can come between them.
	bash.Env = append(bash.Env, "PYTHONUNBUFFERED=")
	s.keyboard, err = bash.StdinPipe()
	s.must(err)
	s.must(bash.Start())
	s.must(screen.Close())
	s.must(promptWriter.Close())
	t.Cleanup(func() {
		t.Logf("the terminal shows:\n%s", s.read(s.screen))
		_ = bash.Process.Signal(syscall.SIGTERM)
		_ = bash.Wait() // reports the signal
		s.must(prompts.Close())
	})
	s.enter(`trap 'kill -KILL $(jobs -p); wait' EXIT`)
	return s
}

// Install puts a command on the PATH that runs the given words, followed by its own arguments.
func (s *Terminal) Install(name string, words ...string) {
	script := "#!/bin/sh\nexec"
	for _, word := range words {
		script += " '" + strings.ReplaceAll(word, "'", `'\''`) + "'"
	}
	s.must(os.WriteFile(filepath.Join(s.bin, name), []byte(script+` "$@"`+"\n"), 0o700))
}

// Play runs a console block. The lines below a command must appear after it has started, in any
// order, since background jobs print too. A command must succeed unless the page shows sluice's error.
func (s *Terminal) Play(block string) {
	s.t.Helper()
	for _, step := range strings.Split("\n"+block, "\n$ ")[1:] {
		command, output, _ := strings.Cut(step, "\n")
		s.run(command, strings.TrimSpace(output))
	}
}

var routerCommand = regexp.MustCompile(`^sluice run .*?(?:2> (\S+) )?&`)

func (s *Terminal) run(command, output string) {
	s.t.Helper()
	start := len(s.read(s.screen))
	printed := func() string { return s.read(s.screen)[start:] }
	execute := func() {
		status := s.enter(command)
		if failed := status != "0"; failed != strings.HasPrefix(output, "sluice: ") {
			s.t.Fatalf("%s: exit status %s", command, status)
		}
	}
	execute()
	if m := routerCommand.FindStringSubmatch(command); m != nil {
		log := printed
		if m[1] != "" {
			log = func() string { return s.read(filepath.Join(s.cwd, m[1])) }
		}
		if !harness.Eventually(harness.Patience, func() bool { return strings.Contains(log(), "router ready") }) {
			s.t.Fatalf("%s: the router is not ready:\n%s", command, log())
		}
	}
	if output == "" {
		return
	}
	s.Compared++
	if !harness.Eventually(2*harness.Patience, func() bool {
		if !s.shows(printed(), output) && s.Repeated != nil && s.Repeated.MatchString(command) {
			execute()
		}
		return s.shows(printed(), output)
	}) {
		s.t.Fatalf("%s: the output lacks some of\n%s", command, output)
	}
}

// enter types a line, and returns its exit status.
func (s *Terminal) enter(line string) (status string) {
	s.t.Helper()
	_, err := fmt.Fprintf(s.keyboard, "{ %s\n} </dev/null 3>&-; echo \"$? $PWD\" >&3\n", line)
	s.must(err)
	s.must(s.prompts.SetReadDeadline(time.Now().Add(2 * harness.Patience)))
	prompt, err := bufio.NewReader(s.prompts).ReadString('\n')
	if err != nil {
		s.t.Fatalf("%s: %v", line, err)
	}
	status, s.cwd, _ = strings.Cut(strings.TrimSpace(prompt), " ")
	return status
}

var (
	digits = regexp.MustCompile(`\d+`)
	blanks = regexp.MustCompile(`[ \t]+`)
	topic  = regexp.MustCompile(`(?m)^\[\S+\] `) // "sluice receive" shows it only on a real terminal
)

// shows reports whether printed has every line of want.
func (s *Terminal) shows(printed, want string) bool {
	printed = "\n" + s.normalize(printed)
	for line := range strings.Lines(s.normalize(want) + "\n") {
		if !strings.Contains(printed, "\n"+line) {
			return false
		}
	}
	return true
}

func (s *Terminal) normalize(text string) string {
	text = blanks.ReplaceAllString(topic.ReplaceAllString(text, ""), " ")
	if s.Varying == nil {
		return text
	}
	return s.Varying.ReplaceAllStringFunc(text, func(part string) string { return digits.ReplaceAllString(part, "N") })
}

// read returns the content of a file, or "" if the file does not exist, because a job may not have created it yet.
func (s *Terminal) read(path string) string {
	text, err := os.ReadFile(path)
	if !os.IsNotExist(err) {
		s.must(err)
	}
	return string(text)
}

func (s *Terminal) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}
