package interop

import (
	"bytes"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"

	"sluice/tests/harness"
)

// A part of a page is what stands below a heading.
type part struct {
	page, title string
	blocks      []block
}

// A block is an example. Its language stands behind the first fence.
type block struct{ language, text string }

func parts(t *testing.T, page string) (list []part) {
	t.Helper()
	text, err := os.ReadFile("../../" + page)
	must(t, err)
	for _, m := range regexp.MustCompile("(?ms)^#+ (.*?)$|^```(\\w+)\n(.*?)^```$").FindAllStringSubmatch(string(text), -1) {
		if m[1] != "" {
			list = append(list, part{page: page, title: m[1]})
		} else if n := len(list) - 1; n >= 0 {
			list[n].blocks = append(list[n].blocks, block{m[2], m[3]})
		}
	}
	return list
}

func (p *part) find(language string) (texts []string) {
	for _, b := range p.blocks {
		if b.language == language {
			texts = append(texts, b.text)
		}
	}
	return texts
}

// An output is what programs print, together.
type output struct {
	mu   sync.Mutex
	text bytes.Buffer
}

func (o *output) Write(b []byte) (int, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.text.Write(b)
}

func (o *output) String() string {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.text.String()
}

// start runs a program until the test ends.
func (o *output) start(t *testing.T, cmd *exec.Cmd) {
	t.Helper()
	cmd.Stdout, cmd.Stderr = o, o
	must(t, cmd.Start())
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		if err := cmd.Wait(); err != nil && cmd.ProcessState.Exited() {
			fmt.Fprintf(o, "%v: %v\n", cmd.Args, err)
		}
	}()
	t.Cleanup(func() {
		cmd.Process.Kill()
		<-ended
	})
}

func (o *output) want(t *testing.T, text string) {
	t.Helper()
	if !harness.Eventually(harness.Patience, func() bool { return strings.TrimSpace(o.String()) == strings.TrimSpace(text) }) {
		t.Errorf("the output is\n%s\nand should be\n%s", o, text)
	}
}

// The programs in the README and in the guide print what stands below them. Those of one part run at the same time.
func TestGuidePrograms(t *testing.T) {
	b := harness.Start(t, harness.Loopback)
	_, port, _ := net.SplitHostPort(b.AMQP[0])
	here := strings.NewReplacer("127.0.0.1:5672", b.AMQP[0], "port: 5672", "port: "+port, "127.0.0.1:8672", b.HTTP[0])
	ran := 0
	for _, p := range append(parts(t, "README.md"), parts(t, "deploy/guide/clients.md")...) {
		var commands []func(t *testing.T) *exec.Cmd
		for _, e := range p.blocks {
			if run := programs[e.language]; run != nil {
				commands = append(commands, func(t *testing.T) *exec.Cmd { return run(t, here.Replace(e.text)) })
			}
		}
		if len(commands) == 0 || len(p.find("text")) == 0 { // without output, it is a fragment for a fictitious host
			continue
		}
		ran++
		t.Run(p.title, func(t *testing.T) {
			var out output
			for _, c := range commands {
				out.start(t, c(t))
			}
			out.want(t, strings.Join(p.find("text"), ""))
		})
	}
	if ran < 6 {
		t.Errorf("only %d parts with programs were found", ran)
	}
}

// programs make commands of programs, by their language. There are no libraries for Java and .NET here, as the guide says.
var programs = map[string]func(t *testing.T, text string) *exec.Cmd{
	"python": func(t *testing.T, text string) *exec.Cmd {
		proton(t)
		cmd := exec.CommandContext(ctx(t), python, "-u", "-")
		cmd.Dir = t.TempDir() // the folder proton beside this file would answer for the module
		cmd.Stdin = strings.NewReader(text)
		return cmd
	},
	"js": func(t *testing.T, text string) *exec.Cmd {
		cmd := exec.CommandContext(ctx(t), rhea(t)[0], "-")
		cmd.Dir = "rhea" // where its modules are
		cmd.Stdin = strings.NewReader(text)
		return cmd
	},
	"go": func(t *testing.T, text string) *exec.Cmd {
		file := filepath.Join(t.TempDir(), "main.go")
		must(t, os.WriteFile(file, []byte(text), 0o600))
		program := filepath.Join(t.TempDir(), "program")
		if out, err := exec.Command("go", "build", "-o", program, file).CombinedOutput(); err != nil {
			t.Fatalf("%v\n%s", err, out)
		}
		return exec.CommandContext(ctx(t), program)
	},
	"cpp": func(t *testing.T, text string) *exec.Cmd {
		if _, err := os.Stat("/usr/include/proton/container.hpp"); err != nil {
			absent(t, "libqpid-proton-cpp12-dev")
		}
		program := filepath.Join(t.TempDir(), "program")
		compile := exec.Command("g++", "-x", "c++", "-", "-o", program, "-lqpid-proton-cpp")
		compile.Stdin = strings.NewReader(text)
		if out, err := compile.CombinedOutput(); err != nil {
			t.Fatalf("%v\n%s", err, out)
		}
		return exec.CommandContext(ctx(t), program)
	},
}

// terminals runs the console examples of pages, each as in a terminal of its own, with free ports instead of those in the text.
type terminals struct {
	dir   string
	ports map[string]string
}

var port = regexp.MustCompile(`(127\.0\.0\.1:|port: )(\d+)`)

func (c *terminals) replace(t *testing.T, text string) string {
	return port.ReplaceAllStringFunc(text, func(s string) string {
		m := port.FindStringSubmatch(s)
		if c.ports[m[2]] == "" {
			c.ports[m[2]] = fmt.Sprint(harness.FreePort(t))
		}
		return m[1] + c.ports[m[2]]
	})
}

var word = regexp.MustCompile(`"[^"]*"|\S+`)

func (c *terminals) command(t *testing.T, line string) *exec.Cmd {
	line = c.replace(t, strings.TrimPrefix(strings.TrimSpace(line), "$ sluice "))
	var args []string
	for _, w := range word.FindAllString(line, -1) {
		args = append(args, strings.Trim(w, `"`))
	}
	cmd := exec.CommandContext(ctx(t), harness.Path(t), args...)
	cmd.Dir = c.dir
	cmd.Env = append(os.Environ(), c.replace(t, "SLUICE_URL=amqp://127.0.0.1:5672"))
	return cmd
}

// Whoever types the commands of the README and of the chapter on meshes sees the message arrive.
func TestGuideCommandsInTerminals(t *testing.T) {
	for page, wants := range map[string][]string{"README.md": {"hello, world"}, "deploy/guide/meshes.md": {"hello, B", "hello, E"}} {
		t.Run(page, func(t *testing.T) {
			c := &terminals{dir: t.TempDir(), ports: map[string]string{}}
			all := parts(t, page)
			id := regexp.MustCompile(`(?m)^    id: (\w+)$`)
			files := map[string]string{}
			for _, p := range all {
				for _, text := range p.find("yaml") {
					files[regexp.MustCompile(`id: (\w+)`).FindStringSubmatch(text)[1]+".yaml"] = text
				}
				for _, text := range p.find("conf") {
					if m := id.FindStringSubmatch(text); m != nil {
						files[m[1]+".conf"] = text
					} else if strings.Contains(text, "role: edge") { // "Add this to A.conf"
						files["A.conf"] += text
					}
				}
			}
			for name, text := range files {
				must(t, os.WriteFile(filepath.Join(c.dir, name), []byte(c.replace(t, text)), 0o600))
			}
			var received output
			for _, p := range all {
				for _, text := range p.find("console") {
					for line := range strings.Lines(text) {
						line = strings.Replace(line, "$ bin/", "$ ", 1)
						cmd := c.command(t, line)
						switch {
						case strings.HasPrefix(line, "$ sluice run"):
							if !strings.Contains(line, "-c") {
								cmd.Args = append(cmd.Args, "--listen", c.replace(t, "127.0.0.1:5672"), "--http", "none")
							}
							var log output
							log.start(t, cmd)
							if !harness.Eventually(harness.Patience, func() bool { return strings.Contains(log.String(), "router ready") }) {
								t.Fatalf("%s: the router is not ready:\n%s", line, &log)
							}
						case strings.HasPrefix(line, "$ sluice receive"):
							received.start(t, cmd)
						case strings.HasPrefix(line, "$ sluice send"):
							if out, err := cmd.CombinedOutput(); err != nil {
								t.Fatalf("%s: %v\n%s", line, err, out)
							}
						default:
							t.Errorf("%s is not run here", line)
						}
					}
				}
			}
			for _, want := range wants {
				if !harness.Eventually(harness.Patience, func() bool { return strings.Contains(received.String(), want) }) {
					t.Errorf("the receiver printed %q, want %q", &received, want)
				}
			}
		})
	}
}

// Every question to a router that the guide has is one that routers answer.
func TestGuideQuestions(t *testing.T) {
	pages, err := filepath.Glob("../../deploy/guide/*.md")
	must(t, err)
	b := harness.Start(t, harness.Loopback)
	question := regexp.MustCompile("(?m)(?:^|`)(?:\\$ )?(sluice (?:stat|manage query|manage read)\\b[^`\n#|<>&]*)")
	seen := map[string]bool{}
	for _, page := range pages {
		text, err := os.ReadFile(page)
		must(t, err)
		for _, m := range question.FindAllStringSubmatch(string(text), -1) {
			line := strings.TrimSpace(m[1])
			if seen[line] || strings.Contains(line, "--watch") || strings.ContainsAny(line, "[…") ||
				strings.Contains(line, "example.com") || strings.Contains(line, "--context") { // these are elsewhere
				continue
			}
			seen[line] = true
			c := &terminals{dir: t.TempDir(), ports: map[string]string{"5672": b.AMQP[0][strings.LastIndex(b.AMQP[0], ":")+1:]}}
			out, err := c.command(t, "$ "+strings.ReplaceAll(line, "'", "")).CombinedOutput()
			var exit *exec.ExitError
			// 1 means that there are problems, and 4 that the example names a router that is not here.
			if errors.As(err, &exit) && exit.ExitCode() != 1 && exit.ExitCode() != 4 {
				t.Errorf("%s: %s: %v\n%s", page, line, err, out)
			}
		}
	}
	if len(seen) < 20 {
		t.Errorf("only %d questions were found", len(seen))
	}
}
