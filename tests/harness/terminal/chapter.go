package terminal

import (
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"

	"sluice/tests/harness"
)

var (
	savedFile     = regexp.MustCompile("(?s)Save this as `([^`]+)`:\n\n```\\w+\n(.*?)```")
	opensslBlock  = regexp.MustCompile("(?s)```sh\n(openssl .*?)```")
	defaultRouter = regexp.MustCompile(`(?m)^\$ sluice run( --id \w+)?$`)
	keepsRunning  = regexp.MustCompile(`^sluice (run|receive|reply|send .*--count)\b`)
	timedLine     = regexp.MustCompile(`(?m)^(sent .* accepted after|creation-time:) .*\n`)
)

// Chapter runs the console examples of a guide page whose reader would use a separate terminal for each command. It replaces
// text in the page as Ports does, and first creates the files and certificates that the page describes. Output lines that
// contain times are not compared.
func (s *Terminal) Chapter(name string, oldnew ...string) {
	s.t.Helper()
	ports := s.Ports(append(oldnew, "8672", strconv.Itoa(harness.FreePort(s.t)))...)
	page := s.read(filepath.Join(harness.Root(), "deploy/guide", name+".md"))
	page = ports.Replace(defaultRouter.ReplaceAllString(page, "$0 --listen 127.0.0.1:5672 --http none"))
	s.run(ports.Replace("export SLUICE_URL=amqp://127.0.0.1:5672"), "")
	for _, file := range savedFile.FindAllStringSubmatch(page, -1) {
		s.must(os.WriteFile(filepath.Join(s.Dir, file[1]), []byte(file[2]), 0o600))
	}
	for _, block := range opensslBlock.FindAllStringSubmatch(page, -1) {
		s.Install("openssl", harness.Tool(s.t, "openssl"))
		s.run(block[1], "")
	}
	for _, block := range consoleBlock.FindAllStringSubmatch(page, -1) {
		s.playTerminals(timedLine.ReplaceAllString(block[1], ""))
	}
	if s.Compared == 0 {
		s.t.Error("no output was compared")
	}
}

// playTerminals runs a console block, and starts long-running commands as background jobs. It checks their output after the
// next foreground command, or at the end of the block.
func (s *Terminal) playTerminals(block string) {
	s.t.Helper()
	steps := strings.Split("\n"+block, "\n$ ")[1:]
	expected := ""
	for i, step := range steps {
		command, output, _ := strings.Cut(strings.TrimSpace(step), "\n")
		expected = strings.TrimSpace(output + "\n" + expected)
		if keepsRunning.MatchString(command) {
			command += " &"
			if i < len(steps)-1 {
				s.run(command, "")
				continue
			}
		}
		s.run(command, expected)
		expected = ""
	}
}
