package router

import (
	"context"
	"flag"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"sluice/amqp"
	"sluice/amqp/amqptest"
	"sluice/amqp/frames"
	"sluice/amqp/messaging"
	"sluice/router/control/config"
	"sluice/router/control/logging"
	"sluice/router/control/web"
)

var update = flag.Bool("update", false, "rewrite the files in testdata/transcripts")

// scriptedPeer is the address at which a router's connector reaches a peer that the test plays.
const scriptedPeer = "127.0.0.1:7000"

// A sceneNetwork connects routers and peers in memory.
type sceneNetwork struct {
	fakePorts
	dialled chan *amqptest.End // connections to scriptedPeer
	local   bool               // connections come from the router's own machine
}

// A sceneSocket is a connection from another host.
type sceneSocket struct{ *amqptest.End }

func (sceneSocket) RemoteAddr() net.Addr { return &net.TCPAddr{IP: net.IPv4(192, 0, 2, 7), Port: 1234} }

func (n *sceneNetwork) Dial(_ context.Context, _, address string) (net.Conn, error) {
	here, there := amqptest.NewPipe(0)
	if address == scriptedPeer {
		n.dialled <- there
		return here, nil
	}
	q, ok := n.open.Load(address)
	if !ok {
		return nil, &net.OpError{Op: "dial", Err: syscall.ECONNREFUSED}
	}
	var accepted net.Conn = there
	if !n.local {
		accepted = sceneSocket{there}
	}
	q.(*web.Queue).Put(accepted)
	return here, nil
}

// A scene runs a router in fake time, and writes a transcript of what peers and operators see after each step: the frames
// that the router has sent, the lines of its log, and the changes to its record of refusals.
type scene struct {
	*Router
	t        *testing.T
	net      *sceneNetwork
	dir      string
	peers    []*actor
	text     strings.Builder
	logged   int
	refusals map[string]bool
}

// playScene compares the transcript of play with testdata/transcripts/NAME.txt, where NAME is that of the test.
func playScene(t *testing.T, play func(s *scene)) {
	t.Helper()
	var got string
	dir := filepath.ToSlash(t.TempDir())
	synctest.Test(t, func(t *testing.T) {
		s := &scene{t: t, dir: dir, net: &sceneNetwork{dialled: make(chan *amqptest.End, 16)}, refusals: map[string]bool{}}
		play(s)
		got = strings.ReplaceAll(s.text.String(), dir, "DIR")
	})
	got = variableText.ReplaceAllString(got, "$1$2$3$4$5…")
	got = strings.ReplaceAll(got, "for=… user=anonymous", "for=…") // of connections that never opened
	file := filepath.Join("testdata", "transcripts", strings.TrimPrefix(t.Name(), "TestTranscript")+".txt")
	if *update {
		noError(t, os.WriteFile(file, []byte(got), 0o644))
	}
	want, err := os.ReadFile(file)
	noError(t, err)
	if diff := cmp.Diff(strings.Split(string(want), "\n"), strings.Split(got, "\n")); diff != "" {
		t.Errorf("%s (-want +got); if the change is intended, run the test with -update:\n%s", file, diff)
	}
}

// variableText matches generated names, byte counts, durations, local times and the IDs of transactions.
var variableText = regexp.MustCompile(`(temp\.|qdlink\.)[\w+-]{8,}|(bytes(?:In|Out)=)\d+|(for=|expires=)\S+|(transactional-state\[)0x\w+|(link=anonymous-)\d+`)

func (s *scene) load(text string) *config.Config {
	s.t.Helper()
	c, problems := config.LoadText("x.yaml", strings.ReplaceAll(text, "DIR", s.dir), config.Options{ID: "R"})
	if c == nil {
		s.t.Fatal(problems)
	}
	return c
}

// run starts a router. The first one is the router that the transcript is about.
func (s *scene) run(text string) *Router {
	s.t.Helper()
	logs := logging.New(logging.Options{Stderr: io.Discard, Levels: new(logging.AtLeast(logging.Info))})
	s.t.Cleanup(logs.Close)
	r, err := Start(Options{Config: s.load(text), Logs: logs, Sockets: s.net, Version: "1.2", NumberFromOne: true})
	noError(s.t, err)
	s.t.Cleanup(func() { noError(s.t, r.Close()) })
	if s.Router == nil {
		s.Router = r
	}
	synctest.Wait()
	return r
}

func (s *scene) reload(text string) {
	s.t.Helper()
	done, err := s.Reload(s.load(text))
	s.note("reloaded: %+v, %v", done, err)
}

func (s *scene) writeFile(name, text string) {
	s.t.Helper()
	noError(s.t, os.WriteFile(filepath.Join(s.dir, name), []byte(text), 0o600))
}

func (s *scene) note(format string, args ...any) { fmt.Fprintf(&s.text, format+"\n", args...) }

// step records what has happened since the last step. Its pause keeps the log's throttles open.
func (s *scene) step(title string) {
	time.Sleep(131 * time.Millisecond)
	s.note("# %s", title)
	for _, line := range s.observe() {
		s.note("%s", line)
	}
}

// skip leaves what has happened since the last step out of the transcript.
func (s *scene) skip() { s.observe() }

func (s *scene) observe() (seen []string) {
	synctest.Wait()
	for _, p := range s.peers {
		for _, f := range p.All("") {
			if _, text, _ := strings.Cut(f.Text, " "); len(f.Raw) > 0 && !strings.HasPrefix(text, "flow") && !strings.HasPrefix(text, "begin") {
				seen = append(seen, p.name+" <- "+text)
			}
		}
	}
	var unordered []string // they come from several goroutines
	lines := s.Logs().Recent(1000)
	for _, l := range lines[s.logged:] {
		unordered = append(unordered, fmt.Sprintf("log %v %v: %s", l.Module, l.Level, l.Text))
	}
	s.logged = len(lines)
	for _, r := range s.state.Refusals() {
		text := fmt.Sprintf("refusal %s ×%d user=%s host=%s vhost=%s container=%s address=%s rule=%q atLogin=%v receiver=%v: %s",
			r.Kind, r.Count, r.User, r.Host, r.Vhost, r.Container, r.Address, r.Rule, r.AtLogin, r.Receiver, r.Reason)
		if !s.refusals[text] {
			s.refusals[text] = true
			unordered = append(unordered, text)
		}
	}
	slices.Sort(unordered)
	return append(seen, unordered...)
}

// An actor is a peer of a scene's router.
type actor struct {
	*amqptest.Peer
	name          string
	handles, sent uint32
}

func (s *scene) cast(name string, end *amqptest.End) *actor {
	p := &actor{Peer: amqptest.NewPeer(s.t, end), name: name}
	s.peers = append(s.peers, p)
	s.t.Cleanup(p.Drop)
	synctest.Wait()
	return p
}

func (s *scene) dial(name, port string) *actor {
	s.t.Helper()
	c, err := s.net.Dial(s.t.Context(), "tcp", "127.0.0.1:"+port)
	noError(s.t, err)
	return s.cast(name, c.(*amqptest.End))
}

// client connects without SASL, and begins a session.
func (s *scene) client(name, port string) *actor {
	p := s.dial(name, port)
	p.Connect(name)
	return p
}

// logIn sends a password with PLAIN, and leaves the outcome unread.
func (p *actor) logIn(user, password string) *actor {
	p.Write(amqptest.Header(frames.ProtoSASL))
	p.WantHeader("", frames.ProtoSASL)
	p.Want("", "sasl-mechanisms")
	p.Write(amqptest.SASL(&frames.SASLInit{Mechanism: "PLAIN", InitialResponse: []byte("\x00" + user + "\x00" + password)}))
	return p
}

// user logs in, and begins a session.
func (s *scene) user(name, password, port string) *actor {
	p := s.dial(name, port).logIn(name, password)
	p.Want("", "sasl-outcome code=0")
	p.Connect(name)
	return p
}

// open sends an open, and leaves the router's unread.
func (p *actor) open(o *frames.Open) *actor {
	p.Write(amqptest.Header(frames.ProtoAMQP), o)
	p.WantHeader("", frames.ProtoAMQP)
	return p
}

// attach sends an attach with the next handle, and returns that.
func (p *actor) attach(a *frames.Attach) uint32 {
	a.Handle = p.handles
	p.handles++
	if a.Name == "" {
		a.Name = fmt.Sprint("l", a.Handle)
	}
	p.Write(a)
	synctest.Wait()
	return a.Handle
}

func (p *actor) sender(t messaging.Target) uint32 {
	a := amqptest.Sending("", 0, "")
	t.HasAddress = t.Address != ""
	a.Target.Target = &t
	return p.attach(a)
}

func (p *actor) receiver(s messaging.Source) uint32 {
	a := amqptest.Receiving("", 0, "")
	s.HasAddress = s.Address != ""
	a.Source = &s
	return p.attach(a)
}

func (p *actor) sendTo(address string) uint32 { return p.sender(messaging.Target{Address: address}) }

func (p *actor) receiveFrom(address string, credit uint32) uint32 {
	handle := p.receiver(messaging.Source{Address: address})
	p.Write(amqptest.Flow(handle, 0, credit))
	synctest.Wait()
	return handle
}

var noState messaging.DeliveryState

func (p *actor) transfer(handle uint32, state messaging.DeliveryState, payload []byte) {
	t := amqptest.Transfer(handle, p.sent)
	p.sent++
	t.State = state
	p.Write(amqptest.With(t, payload))
	synctest.Wait()
}

func (p *actor) encode(m messaging.Message) []byte {
	if m.Properties != nil {
		m.Properties.HasTo = m.Properties.To != ""
	}
	b, err := m.Append(nil)
	noError(p.T, err)
	return b
}

func (p *actor) send(handle uint32, properties messaging.Properties) {
	p.transfer(handle, noState, p.encode(messaging.Message{Properties: &properties, Body: "x"}))
}

func symbols(list ...amqp.Symbol) []amqp.Symbol { return list }
