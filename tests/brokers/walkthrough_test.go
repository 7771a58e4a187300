package brokers

import (
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"sluice/tests/harness"
	"sluice/tests/harness/terminal"
)

// TestWalkthrough runs the commands of the guide's walk-through, on free ports.
func TestWalkthrough(t *testing.T) {
	r := sharedRabbit(t)
	queue := unique("orders")
	r.declare(t, "/queues/"+queue, quorum)
	page, err := os.ReadFile(filepath.Join(harness.Root(), "deploy/guide/walkthrough.md"))
	must(t, err)
	s := terminal.New(t)
	s.Varying = regexp.MustCompile(`\d{14}`)
	s.Repeated = regexp.MustCompile(`^sluice (mesh apply|send)`)
	edits := s.Ports("/queues/orders", "/queues/"+queue, "5672", strconv.Itoa(r.port))
	blocks := regexp.MustCompile("(?s)(?:(?:Save|Append) this (?:as|to) `([^`]+)`:\n\n)?```(\\w+)\n(.*?)```")
	for _, block := range blocks.FindAllStringSubmatch(edits.Replace(string(page)), -1) {
		file, language, text := block[1], block[2], block[3]
		switch {
		case file != "":
			path := filepath.Join(s.Dir, file)
			old, _ := os.ReadFile(path) // it may be new
			must(t, os.WriteFile(path, append(old, text...), 0o600))
		case language == "console":
			s.Play(text)
		case strings.HasPrefix(text, "curl "): // declares the queue, which this test has done
		default:
			t.Fatalf("this block is neither a file nor commands:\n%s", text)
		}
	}
	if s.Compared < 3 {
		t.Errorf("only %d outputs were compared", s.Compared)
	}
}

// TestGuideBrokers runs the example with which the chapter on brokers begins.
func TestGuideBrokers(t *testing.T) {
	r := sharedRabbit(t)
	queue := "/queues/" + unique("orders")
	r.declare(t, queue, quorum)
	port := strconv.Itoa(harness.FreePort(t))
	// A reader is slower than the connector.
	wait := "$ until sluice stat linkroutes --url amqp://127.0.0.1:" + port + " | grep -w active; do sleep 0.1; done\n"
	terminal.New(t).Chapter("brokers",
		"/queues/orders", queue, "5672", strconv.Itoa(r.port), "5673", port, "$ sluice send", wait+"$ sluice send")
}
