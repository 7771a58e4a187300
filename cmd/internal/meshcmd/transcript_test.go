package meshcmd

import (
	"bufio"
	"context"
	"flag"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/urfave/cli/v2"

	"sluice/amqp/amqptest"
	"sluice/cmd/internal/command"
	"sluice/cmd/internal/command/commandtest"
	"sluice/router"
	"sluice/router/control/config"
	"sluice/router/control/enroll"
	"sluice/router/control/web"
	"sluice/tests/harness/home"
)

var update = flag.Bool("update", false, "rewrite the output in the transcripts in testdata")

var (
	commandLine = regexp.MustCompile(`^(\w+)\$ (.*)`)
	tokenInText = regexp.MustCompile(`sluice1\.[\w-]{40,}`)
	timestamp   = regexp.MustCompile(`\d{4}-\d\d-\d\dT[\d:.]+Z`)
	version     = regexp.MustCompile(`\b20\d{12}\b`)
)

func TestOptionsTranscript(t *testing.T)       { checkTranscript(t, "options") }
func TestSitesTranscript(t *testing.T)         { checkTranscript(t, "sites") }
func TestClientsTranscript(t *testing.T)       { checkTranscript(t, "clients") }
func TestConfigurationTranscript(t *testing.T) { checkTranscript(t, "configuration") }
func TestObstaclesTranscript(t *testing.T)     { checkTranscript(t, "obstacles") }

// checkTranscript replays a file in testdata with real routers, in fake time. A line "SITE$ ARGS" runs "sluice mesh ARGS"
// on that site's directory, a line "% ..." is described at operator.do, and a line "## ..." is a comment. All other lines are
// the expected output, in which "2>" marks standard error.
func checkTranscript(t *testing.T, name string) {
	if filepath.Separator != '/' {
		t.Skip("the transcripts have Unix paths")
	}
	if err := checkClock(time.Now()); err != nil {
		t.Skip(err)
	}
	path := must(filepath.Abs(filepath.Join("testdata", name+".txt")))
	want := string(must(os.ReadFile(path)))
	o := &operator{root: t.TempDir(), routers: map[string]*router.Router{}}
	// Fake time stays a little behind real time. If it were ahead, new request files would look abandoned.
	o.began, o.gateway = time.Now().Add(-30*time.Minute).Truncate(time.Second), newGateway(t)
	home.New(t)
	t.Chdir(o.root)
	synctest.Test(t, func(t *testing.T) {
		time.Sleep(time.Until(o.began))
		o.T = t
		o.replay(want)
	})
	if got := o.masked(); *update {
		check(os.WriteFile(path, []byte(got), 0o644))
	} else if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("%s (-want +got):\n%s", path, diff)
	}
}

func must[T any](v T, err error) T {
	check(err)
	return v
}

func check(err error) {
	if err != nil {
		panic(err)
	}
}

// An operator runs commands and routers. The router of site NAME is the host NAME.example on an in-memory network.
type operator struct {
	*testing.T
	root    string
	began   time.Time
	gateway *gateway
	routers map[string]*router.Router
	ports   sync.Map // *web.Queue by HOST:PORT
	out     strings.Builder
}

func (o *operator) replay(script string) {
	for line := range strings.SplitSeq(strings.TrimSpace(script), "\n") {
		if m := commandLine.FindStringSubmatch(line); m != nil {
			o.out.WriteString(line + "\n")
			o.run(m[1], strings.Fields(m[2]))
		} else if step, ok := strings.CutPrefix(line, "% "); ok {
			o.out.WriteString(line + "\n")
			o.do(strings.Fields(step))
		} else if strings.HasPrefix(line, "## ") {
			o.out.WriteString(line + "\n")
		}
	}
}

// do performs one of these steps:
//
//	start SITE, stop SITE   starts or stops a router
//	wait DURATION           lets time pass
//	write FILE TEXT         writes a file, with a line break for each " | "
//	append FILE TEXT        is like write, but keeps the content of the file
//	cat FILE                prints a file
//	copy DIR NEW            copies a directory
//	context NAME            prints a saved context
func (o *operator) do(words []string) {
	switch arg := words[1]; words[0] {
	case "start":
		c, problems := config.Load([]string{filepath.Join(arg, enroll.ConfigFile)}, config.Options{})
		if c == nil {
			o.Fatal(problems)
		}
		r := must(router.Start(router.Options{Config: c, Sockets: host{o, arg + ".example"}}))
		o.routers[arg] = r
		o.Cleanup(func() { _ = r.Close() })
		time.Sleep(2 * time.Second)
	case "stop":
		for _, port := range []string{enroll.DefaultPort, enroll.DefaultClientPort} {
			o.ports.Delete(arg + ".example:" + port)
		}
		check(o.routers[arg].Close())
		time.Sleep(time.Second)
	case "wait":
		time.Sleep(must(time.ParseDuration(arg)))
	case "write", "append":
		text := strings.ReplaceAll(strings.Join(words[2:], " "), " | ", "\n") + "\n"
		if words[0] == "append" {
			text = string(must(os.ReadFile(arg))) + text
		}
		check(os.WriteFile(arg, []byte(text), 0o600))
	case "cat":
		o.out.Write(must(os.ReadFile(arg)))
	case "copy":
		check(os.CopyFS(words[2], os.DirFS(arg)))
	case "context":
		fmt.Fprintln(&o.out, must(command.ReadContexts()).Contexts[arg])
	default:
		o.Fatalf("unknown step %q", words)
	}
	synctest.Wait()
}

// run runs a command. It saves the token from "invite NAME" as NAME.token.
func (o *operator) run(site string, words []string) {
	args := []string{"sluice", "mesh", words[0], "--dir", site}
	call := func(f func()) { f() }
	if words[0] == "join" || words[0] == "renew" {
		call = func(f func()) { o.gateway.run(f, o.tunnel) }
		args = append(args, "--proxy", "127.0.0.1:"+o.gateway.port)
	}
	var stdout, stderr strings.Builder
	app := &cli.App{Commands: []*cli.Command{Mesh()}, Writer: &stdout, ErrWriter: &stderr, ExitErrHandler: func(*cli.Context, error) {}}
	var err error
	call(func() { err = app.Run(append(args, words[1:]...)) })
	if words[0] == "invite" && err == nil {
		check(os.WriteFile(words[len(words)-1]+".token", []byte(stdout.String()), 0o600))
	}
	synctest.Wait()
	o.out.WriteString(stdout.String())
	for line := range strings.Lines(stderr.String()) {
		o.out.WriteString("2> " + line)
	}
	if err != nil {
		fmt.Fprintln(&o.out, "exit", commandtest.ExitOf(err))
	}
}

// masked returns the transcript without the parts that vary. Versions are numbered in the order of their appearance, and
// times are given in hours since the start. Both keep their width, so that tables stay aligned.
func (o *operator) masked() string {
	text := strings.ReplaceAll(o.out.String(), o.root+string(filepath.Separator), "/")
	text = regexp.MustCompile(`(127\.0\.0\.1(:|\s+port: ))`+o.gateway.port+`\b`).ReplaceAllString(text, "${1}PROXY")
	text = timestamp.ReplaceAllStringFunc(tokenInText.ReplaceAllString(text, "TOKEN"), func(at string) string {
		return fmt.Sprintf("START+%013.0fh", must(time.Parse(time.RFC3339, at)).Sub(o.began).Hours())
	})
	var seen []string
	return version.ReplaceAllStringFunc(text, func(v string) string {
		if !slices.Contains(seen, v) {
			seen = append(seen, v)
		}
		return fmt.Sprintf("VERSION-%06d", slices.Index(seen, v)+1)
	})
}

// A gateway leads from a real loopback port into a synctest bubble. The commands join and renew need it, because they dial
// with the system's sockets, whose event loop cannot be part of a bubble.
type gateway struct {
	port     string
	commands chan func()
	done     chan struct{}
	accepted chan net.Conn
}

// newGateway must be called outside the bubble.
func newGateway(t *testing.T) *gateway {
	l := must(net.Listen("tcp", "127.0.0.1:0"))
	g := &gateway{fmt.Sprint(l.Addr().(*net.TCPAddr).Port), make(chan func()), make(chan struct{}), make(chan net.Conn)}
	t.Cleanup(func() {
		close(g.commands)
		_ = l.Close()
	})
	go func() {
		for c, err := l.Accept(); err == nil; c, err = l.Accept() {
			g.accepted <- c
		}
	}()
	go func() {
		for f := range g.commands {
			f()
			g.done <- struct{}{}
		}
	}()
	return g
}

// run calls f outside the bubble, and serves its connections inside. Fake time stands still meanwhile.
func (g *gateway) run(f func(), serve func(net.Conn)) {
	var wg sync.WaitGroup
	defer wg.Wait()
	for g.commands <- f; ; {
		select {
		case c := <-g.accepted:
			wg.Go(func() { serve(c) })
		case <-g.done:
			return
		}
	}
}

// tunnel serves one CONNECT request, as an HTTP proxy that leads only to the in-memory network.
func (o *operator) tunnel(client net.Conn) {
	defer func() { _ = client.Close() }()
	r, err := http.ReadRequest(bufio.NewReader(client))
	if err != nil {
		return
	}
	server, err := o.dial(r.Host)
	if err != nil {
		_, _ = io.WriteString(client, "HTTP/1.1 502 Bad Gateway\r\n\r\n")
		return
	}
	_, _ = io.WriteString(client, "HTTP/1.1 200 OK\r\n\r\n")
	var wg sync.WaitGroup
	wg.Go(func() {
		_, _ = io.Copy(server, client)
		_ = server.Close()
	})
	_, _ = io.Copy(client, server)
	if tcp, ok := client.(*net.TCPConn); ok { // closing with unread input could discard the response
		_ = tcp.CloseWrite()
	} else {
		_ = client.Close()
	}
	wg.Wait()
}

func (o *operator) dial(address string) (net.Conn, error) {
	here, there := amqptest.NewPipe(1 << 20)
	if q, ok := o.ports.Load(address); ok {
		q.(*web.Queue).Put(there)
	} else if strings.HasPrefix(address, "127.0.0.1:") { // the routers keep using the proxy that they have joined through
		go o.tunnel(there)
	} else {
		return nil, syscall.ECONNREFUSED
	}
	return here, nil
}

// A host is one router's view of the in-memory network.
type host struct {
	operator *operator
	name     string
}

func (h host) Listen(_, address string) (net.Listener, error) {
	_, port, err := net.SplitHostPort(address)
	q := web.NewQueue(&net.UnixAddr{Name: address})
	h.operator.ports.Store(net.JoinHostPort(h.name, port), q)
	return q, err
}

func (h host) Dial(_ context.Context, _, address string) (net.Conn, error) {
	return h.operator.dial(address)
}
