package main

import (
	"context"
	"flag"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"sluice/cmd/internal/client"
	"sluice/cmd/internal/command"
	"sluice/cmd/internal/command/commandtest"
	"sluice/router"
	"sluice/router/control/config"
	"sluice/tests/harness/bubble"
)

// updating reports whether the transcripts are to be rewritten. Package guidetest defines the flag for this test binary.
func updating() bool { return flag.Lookup("update").Value.String() == "true" }

func TestTranscriptOfSend(t *testing.T)          { replayTranscript(t, "send") }
func TestTranscriptOfReceive(t *testing.T)       { replayTranscript(t, "receive") }
func TestTranscriptOfRequest(t *testing.T)       { replayTranscript(t, "request") }
func TestTranscriptOfBench(t *testing.T)         { replayTranscript(t, "bench") }
func TestTranscriptOfTap(t *testing.T)           { replayTranscript(t, "tap") }
func TestTranscriptOfTrace(t *testing.T)         { replayTranscript(t, "trace") }
func TestTranscriptOfFind(t *testing.T)          { replayTranscript(t, "find") }
func TestTranscriptOfManage(t *testing.T)        { replayTranscript(t, "manage") }
func TestTranscriptOfQueues(t *testing.T)        { replayTranscript(t, "queues") }
func TestTranscriptOfSubscriptions(t *testing.T) { replayTranscript(t, "subscriptions") }
func TestTranscriptOfMesh(t *testing.T)          { replayTranscript(t, "mesh") }
func TestTranscriptOfUsage(t *testing.T)         { replayTranscript(t, "usage") }

// replayTranscript replays a file in testdata/transcripts against routers in fake time. A line that begins with "$ " is a
// step of shellSession.do, and one that begins with "#" is a comment. The other lines are the expected output: first standard
// output, then standard error with the prefix "! ", and then the exit status and the error, if there is one.
func replayTranscript(t *testing.T, name string) {
	commandtest.StartSignalHandling()
	file := filepath.Join("testdata", "transcripts", name+".txt")
	data, err := os.ReadFile(file)
	noError(t, err)
	want := strings.ReplaceAll(string(data), "\r\n", "\n")
	var got strings.Builder
	synctest.Test(t, func(t *testing.T) {
		s := newShellSession(t)
		defer s.do("interrupt")
		for line := range strings.Lines(want) {
			if step, is := strings.CutPrefix(line, "$ "); is {
				got.WriteString(line + s.do(step))
			} else if strings.HasPrefix(line, "#") {
				got.WriteString(line)
			}
		}
	})
	if updating() {
		noError(t, os.WriteFile(file, []byte(got.String()), 0o600))
	} else if diff := cmp.Diff(want, got.String()); diff != "" {
		t.Errorf("%s (-want +got):\n%s", file, diff)
	}
}

// A shellSession runs commands against the interior router A, over connections with a round trip of 2 ms.
type shellSession struct {
	t          *testing.T
	options    bubble.Options
	mesh       *bubble.Mesh
	cables     map[string]*bubble.Cable // to A, by the router at the other end
	background []backgroundCommand
}

type backgroundCommand struct {
	interrupt context.CancelFunc
	output    chan string
}

func newShellSession(t *testing.T, changes ...func(*bubble.Options)) *shellSession {
	s := &shellSession{t: t, cables: map[string]*bubble.Cable{}, options: bubble.Options{PipeBytes: 256 << 10, Addresses: []config.Address{
		{Prefix: "jobs", WorkQueue: true},
		{Prefix: "news", Distribution: "multicast"},
		{Prefix: "sensors", Distribution: "topic"},
		{Prefix: "closed", Distribution: "unavailable"},
	}}}
	for _, change := range changes {
		change(&s.options)
	}
	s.mesh = bubble.NewMesh(t, s.options, "A")
	s.mesh.Settle()
	return s
}

// transcriptQueues are the address sections after the step "queues".
var transcriptQueues = []config.Address{
	{Prefix: "tasks", WorkQueue: true, AcceptWhen: "queued", Retry: 5 * time.Minute, DeadLetterAddress: "failed"},
	{Prefix: "tasks/plain"},
	{Prefix: "failed", WorkQueue: true},
	{Pattern: "ledger/*", SingleActive: true},
}

var shellWord = regexp.MustCompile(`'[^']*'|\S+`)

// do runs one step and returns its output.
func (s *shellSession) do(step string) (output string) {
	words := shellWord.FindAllString(step, -1)
	for i := range words {
		words[i] = strings.Trim(words[i], "'")
	}
	switch args := words[1:]; words[0] {
	case "sluice": // ARGUMENT... [<<< INPUT] [&]
		output = s.sluice(args)
	case "interrupt": // the commands in the background, the latest first
		for _, c := range slices.Backward(s.background) {
			c.interrupt()
			output += <-c.output
		}
		s.background = nil
	case "wait": // for the latest command in the background
		last := len(s.background) - 1
		output, s.background = <-s.background[last].output, s.background[:last]
	case "sleep": // DURATION
		d, err := time.ParseDuration(args[0])
		noError(s.t, err)
		time.Sleep(d)
	case "mesh": // adds the interior router B and the edge router E
		s.mesh.Add(s.options, "B")
		s.cables["B"], s.cables["E"] = s.mesh.Join("A", "B", 1), s.mesh.AddEdge(s.options, "E").Join(s.mesh.Router("A"))
		s.mesh.Settle()
	case "cut": // ROUTER
		s.cables[args[0]].Cut()
	case "freeze": // ROUTER
		s.mesh.Freeze(args[0])
	case "stop": // ROUTER
		s.mesh.Router(args[0]).Stop()
	case "receiver": // ROUTER CONTAINER ADDRESS: a client that has 10 credits and settles nothing
		s.mesh.Router(args[0]).Receiver(args[1], args[2], 10)
		s.mesh.Soon()
	case "multicast": // PREFIX...: reloads all routers with that distribution for the prefixes
		var rules []config.Address
		for _, prefix := range args {
			rules = append(rules, config.Address{Prefix: prefix, Distribution: "multicast"})
		}
		for _, r := range s.mesh.Routers() {
			r.ReloadWith(rules...)
		}
	case "queues": // reloads all routers with more work queues
		for _, r := range s.mesh.Routers() {
			r.ReloadWith(transcriptQueues...)
		}
	case "declare": // PATTERN: reloads all routers with the topic "sensors", and a declared subscription whose dead letters go to "jobs"
		for _, r := range s.mesh.Routers() {
			r.ReloadWith(append(slices.Clone(s.options.Addresses), config.Address{Pattern: args[0], DeadLetterAddress: "jobs"})...)
		}
	case "reloads": // ROUTER applied|failed WHAT: the result of the router's next reloads
		s.mesh.Router(args[0]).OnReloadRequest(func(bool) (router.Reloaded, config.Problems, error) {
			return map[string]router.Reloaded{"applied": {Applied: args[2:]}, "failed": {Failed: args[2:]}}[args[1]], nil, nil
		})
	default:
		s.t.Fatalf("unknown step %q", step)
	}
	time.Sleep(50*time.Millisecond + 7*time.Microsecond) // the odd part keeps the timers of different steps apart
	return output
}

// sluice runs a command, and interrupts it if it has not ended after five minutes.
func (s *shellSession) sluice(args []string) string {
	args, inBackground := slices.DeleteFunc(slices.Clone(args), func(w string) bool { return w == "&" }), slices.Contains(args, "&")
	if i := slices.Index(args, "<<<"); i >= 0 {
		name := filepath.Join(s.t.TempDir(), "input")
		noError(s.t, os.WriteFile(name, []byte(strings.ReplaceAll(args[i+1], `\n`, "\n")), 0o600))
		in, err := os.Open(name)
		noError(s.t, err)
		defer func(old *os.File) { os.Stdin, _ = old, in.Close() }(os.Stdin)
		os.Stdin, args = in, args[:i]
	}
	ctx, interrupt := context.WithTimeout(client.WithDialer(s.t.Context(), s.dial), 5*time.Minute)
	output := make(chan string, 1)
	go func() {
		defer interrupt()
		var stdout, stderr syncBuffer
		app := newApp(&stdout, &stderr)
		err := app.RunContext(ctx, flagsFirst(app, append([]string{"sluice"}, args...)))
		text := stdout.String()
		for line := range strings.Lines(stderr.String()) {
			text += "! " + line
		}
		if err != nil {
			text += strings.TrimSuffix(fmt.Sprintf("exit %d: %v", command.StatusOf(err), err), ": ") + "\n"
		}
		output <- withoutVaryingText(text)
	}()
	if inBackground {
		s.background = append(s.background, backgroundCommand{interrupt, output})
		return ""
	}
	return <-output
}

// dial connects to the router that the host name stands for. The default URL leads to A.
func (s *shellSession) dial(hostPort string) (net.Conn, error) {
	host, _, _ := strings.Cut(hostPort, ":")
	if len(host) > 1 {
		host = "A"
	}
	return s.mesh.Router(strings.ToUpper(host)).DialConn(config.RoleNormal, 2*time.Millisecond)
}

var (
	transcriptTime = regexp.MustCompile(`(?m)(^|(1999|2000)-\d\d-\d\d[ T])\d\d:\d\d:\d\d(\.\d+)?(Z|[+-]\d\d:\d\d)?`)
	transcriptPID  = regexp.MustCompile(`(sluice-[a-z]+-)` + strconv.Itoa(os.Getpid()))
)

// withoutVaryingText masks the ID of the process, and the current time, which depends on the time zone.
func withoutVaryingText(text string) string {
	return transcriptTime.ReplaceAllString(transcriptPID.ReplaceAllString(text, "${1}PID"), "TIME")
}
