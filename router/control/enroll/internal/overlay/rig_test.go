package overlay

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"sluice/amqp/amqptest"
)

// A rig is sites on an in-memory network, in fake time. Names that begin with "e" are edge sites, and "e+" gets secrets.
type rig struct {
	*testing.T
	ctx   context.Context
	view  atomic.Pointer[View]
	sites map[string]*testSite
	bytes atomic.Int64 // written to all connections
	wg    sync.WaitGroup
}

type testSite struct {
	*Node
	crl, document, users testItem
	served               atomic.Int64
}

// A testItem is its number, a space, and any text. It is refused if that begins with "bad".
type testItem struct {
	mu       sync.Mutex
	number   uint64
	data     []byte
	received []uint64
}

func (i *testItem) current() (uint64, []byte) {
	i.mu.Lock()
	defer i.mu.Unlock()
	return i.number, i.data
}

func (i *testItem) set(number uint64, text string) {
	i.mu.Lock()
	defer i.mu.Unlock()
	i.number, i.data = number, fmt.Appendf(nil, "%d %s", number, text)
}

func (i *testItem) accept(_ Site, data []byte) error {
	i.mu.Lock()
	defer i.mu.Unlock()
	head, text, _ := strings.Cut(string(data[:min(len(data), 30)]), " ")
	number, _ := strconv.ParseUint(head, 10, 64)
	if i.received = append(i.received, number); strings.HasPrefix(text, "bad") {
		return errors.New("not signed")
	}
	if number > i.number {
		i.number, i.data = number, data
	}
	return nil
}

func (i *testItem) history() []uint64 {
	i.mu.Lock()
	defer i.mu.Unlock()
	return slices.Clone(i.received)
}

func siteNamed(name string) Site {
	return Site{Name: name, Edge: name[0] == 'e', Secrets: strings.HasPrefix(name, "e+")}
}

// withRig starts a site for each name. The first holds the CA.
func withRig(t *testing.T, names string, f func(*rig)) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		r := &rig{T: t, ctx: ctx, sites: map[string]*testSite{}}
		defer r.wg.Wait()
		defer cancel()
		v := &View{CA: strings.Fields(names)[0]}
		for name := range strings.FieldsSeq(names) {
			v.Sites = append(v.Sites, siteNamed(name))
		}
		r.view.Store(v)
		for _, s := range v.Sites {
			r.sites[s.Name] = r.newSite(s)
		}
		f(r)
	})
}

func (r *rig) newSite(self Site) *testSite {
	s := new(testSite)
	s.crl.set(1, "")
	s.Node = New(Options{
		Self: self, View: func() View { return *r.view.Load() },
		CRL: Item{Name: "crl", FromEdges: true, Current: s.crl.current, Accept: s.crl.accept},
	})
	s.Spread(Item{Name: "document", MaxSize: 1 << 20, Current: s.document.current, Accept: s.document.accept})
	s.Spread(Item{Name: "users", Secret: true, Current: s.users.current, Accept: s.users.accept})
	echo := func(_ context.Context, q Request) ([]byte, error) {
		s.served.Add(1)
		return []byte(q.From.Name + string(q.Secret)), nil
	}
	s.Handle("any", Handler{From: FromAny, Serve: echo})
	s.Handle("interior", Handler{From: FromInterior, Serve: echo})
	s.Handle("ca", Handler{Serve: echo})
	return s
}

func (r *rig) changeView(change func(*View)) {
	v := *r.view.Load()
	change(&v)
	r.view.Store(&v)
	for _, s := range r.sites {
		s.Changed()
	}
	settle()
}

func settle() {
	time.Sleep(5 * time.Second)
	synctest.Wait()
}

type countedConn struct {
	net.Conn
	bytes *atomic.Int64
}

func (c countedConn) Write(p []byte) (int, error) {
	c.bytes.Add(int64(len(p)))
	return c.Conn.Write(p)
}

func (r *rig) serve(site, peer string, c net.Conn, dialled bool) {
	check := func() error {
		if slices.Contains(r.view.Load().Revoked, peer) {
			return errors.New("revoked")
		}
		return nil
	}
	r.wg.Go(func() {
		_ = r.sites[site].Serve(r.ctx, countedConn{c, &r.bytes}, Peer{Site: Site{Name: peer, Edge: peer[0] == 'e'}, Dialled: dialled, Check: check})
	})
}

// connect makes connections such as "b>a", where b dials. It returns a function that cuts them.
func (r *rig) connect(pairs string) (cut func()) {
	var conns []net.Conn
	for pair := range strings.FieldsSeq(pairs) {
		from, to, _ := strings.Cut(pair, ">")
		here, there := amqptest.NewPipe(16 << 10)
		r.serve(from, to, here, true)
		r.serve(to, from, there, false)
		conns = append(conns, here)
	}
	settle()
	return func() {
		for _, c := range conns {
			_ = c.Close()
		}
		settle()
	}
}

// A script plays a peer frame by frame.
type script struct {
	*rig
	conn   net.Conn
	frames chan frame
}

// play connects a scripted peer to a site, and sends its first frame.
func (r *rig) play(peer, site string, siteDials bool, first frame) *script {
	here, there := amqptest.NewPipe(MaxSize)
	r.serve(site, peer, there, siteDials)
	s := &script{r, here, make(chan frame, 1<<12)}
	r.wg.Go(func() {
		defer close(s.frames)
		for {
			f, _, err := readFrame(here)
			if err != nil {
				return
			}
			s.frames <- f
		}
	})
	s.send(first)
	settle()
	return s
}

var hello = frame{State: &state{}}

func (s *script) send(f frame) { _ = writeFrame(s.conn, f) } // a closed connection shows in what is received

// next returns the next frame with an op.
func (s *script) next(want op) frame {
	s.Helper()
	for f := range s.frames {
		if f.Op == want {
			return f
		}
	}
	s.Fatalf("the connection has ended without a frame %q", want)
	return frame{}
}

func (r *rig) ask(from, kind, to string) string {
	return show(r.sites[from].Ask(r.ctx, Request{Kind: kind, To: to}))
}

func show(replies []Reply) string {
	var list []string
	for _, reply := range replies {
		list = append(list, reply.Site+":"+string(reply.Body)+codeOf(reply.Err))
	}
	return strings.Join(list, " ")
}

func (r *rig) equal(got, want any) {
	if r.Helper(); fmt.Sprint(got) != fmt.Sprint(want) {
		r.Errorf("got %v, want %v", got, want)
	}
}
