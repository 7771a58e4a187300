package overlay

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"sluice/amqp/amqptest"
)

// A mesh of the shape that discovery makes.
func TestLargeMesh_IsLinear(t *testing.T) {
	interior, edges := 30, 970
	if testing.Short() {
		interior, edges = 12, 50
	}
	var names, pairs []string
	for i := range interior + edges {
		name, targets := fmt.Sprint("i", i), min(i, 8)
		if i >= interior {
			name, targets = fmt.Sprint("e", i), 3
		}
		names = append(names, name)
		for j := range targets {
			pairs = append(pairs, fmt.Sprint(name, ">i", j))
		}
	}
	withRig(t, strings.Join(names, " "), func(r *rig) {
		const size, perConnection = 20 << 10, 1 << 10
		r.connect(strings.Join(pairs, " "))
		limit, ca := int64(len(names)*size+len(pairs)*perConnection), r.sites["i0"]

		r.bytes.Store(0)
		ca.crl.set(2, strings.Repeat("x", size))
		ca.Changed()
		settle()
		for _, name := range names[1:] {
			r.equal(r.sites[name].crl.history(), "[2]")
		}
		if n := r.bytes.Swap(0); n > limit {
			t.Errorf("an item took %d bytes, more than %d", n, limit)
		}

		for _, reply := range ca.Ask(r.ctx, Request{Kind: "ca", To: ToAll, Body: make([]byte, size)}) {
			r.equal(fmt.Sprint(reply.Err, r.sites[reply.Site].served.Load()), "<nil> 1")
		}
		if n := r.bytes.Load(); n > limit {
			t.Errorf("a request took %d bytes, more than %d", n, limit)
		}
	})
}

func TestItems_SecretsAndEdges(t *testing.T) {
	withRig(t, "a b c e e+", func(r *rig) {
		r.sites["a"].document.set(2, "")
		r.sites["a"].users.set(2, "")
		r.connect("a>b e>b e+>b e>c e+>c")
		r.equal([][]uint64{r.sites["e"].document.history(), r.sites["e"].users.history(), r.sites["e+"].users.history()}, "[[2] [] [2]]")
		r.equal(r.sites["c"].document.history(), "[]") // which only edge sites could give it

		s := r.play("e", "b", false, hello)
		s.send(frame{Op: opFetch, Call: 1, Name: "users"})
		r.equal(s.next(opDone).Code, "denied")

		r.changeView(func(v *View) { v.Sites = []Site{{Name: "a"}, {Name: "b"}, {Name: "e", Edge: true, Secrets: true}} })
		r.equal(r.sites["e"].users.history(), "[2]")
	})
}

func TestItems_RefusedOnesAreRetriedSlowly(t *testing.T) {
	withRig(t, "a b c", func(r *rig) {
		b := r.sites["b"]
		r.sites["c"].document.set(9, "bad")
		r.connect("a>b c>b")
		time.Sleep(time.Hour)
		tries := len(b.document.history())
		if tries < 2 || tries > 25 {
			t.Errorf("%d attempts in an hour", tries)
		}
		r.sites["a"].crl.set(2, "") // which may bring the key that has signed it
		r.sites["a"].Changed()
		settle()
		r.equal(len(b.document.history()) > tries, true)

		r.sites["a"].document.set(3, "")
		r.sites["a"].Changed()
		settle()
		number, _ := b.document.current()
		r.equal(number, 3)
	})
}

func TestItems_OversizedIsNotAccepted(t *testing.T) {
	withRig(t, "a b", func(r *rig) {
		r.sites["a"].document.set(2, strings.Repeat("x", 1<<20))
		r.connect("b>a")
		r.equal(r.sites["b"].document.history(), "[]")
	})
}

func TestItems_StallingNeighbourDelaysLittle(t *testing.T) {
	withRig(t, "a b e", func(r *rig) {
		r.connect("b>a")
		r.play("e", "b", false, frame{State: &state{Items: map[string]uint64{"crl": 99}}}).next(opFetch)
		r.sites["a"].crl.set(2, "")
		r.sites["a"].Changed()
		settle()
		r.equal(r.sites["b"].crl.history(), "[2]")
	})
}

func TestCRL_RestoredCAGetsTheOlderList(t *testing.T) {
	withRig(t, "a b", func(r *rig) {
		r.sites["a"].crl.set(3, "")
		r.sites["b"].crl.set(2, "")
		r.connect("b>a")
		r.equal([][]uint64{r.sites["a"].crl.history(), r.sites["b"].crl.history()}, "[[2] [3]]")
	})
}

func TestCRL_MayBeTheOnlyFrame(t *testing.T) {
	withRig(t, "a b", func(r *rig) {
		here, there := amqptest.NewPipe(MaxSize)
		r.serve("a", "b", there, false)
		r.equal(PushCRL(here, []byte("2 ")), nil)
		settle()
		_ = here.Close()
		r.equal(r.sites["a"].crl.history(), "[2]")
	})
}

func TestRevokedSiteGetsOnlyTheCRL(t *testing.T) {
	withRig(t, "a b", func(r *rig) {
		a, b := r.sites["a"], r.sites["b"]
		r.connect("b>a")
		a.crl.set(2, "")
		a.document.set(2, "")
		r.changeView(func(v *View) { v.Revoked = []string{"b"} })
		r.connect("b>a")
		r.equal([][]uint64{b.crl.history(), b.document.history()}, "[[2] []]")
		r.equal(r.ask("a", "ca", ToAll), "a:a b:no-answer")
	})
}

func TestEdgeSiteIsRateLimited(t *testing.T) {
	withRig(t, "a e", func(r *rig) {
		r.sites["a"].document.set(2, strings.Repeat("x", 1<<19))
		s, began := r.play("e", "a", false, hello), time.Now()
		for i := range 100 {
			s.send(frame{Op: opFetch, Call: uint64(i), Name: "document"})
			s.next(opDone)
		}
		if took := time.Since(began); took < 50*time.Second-edgeBurst {
			t.Errorf("50 MiB in %v", took)
		}
	})
}

func TestInboundConnectionsAreLimited(t *testing.T) {
	withRig(t, "a e", func(r *rig) {
		r.connect(strings.Repeat("e>a ", maxInbound+2))
		a := r.sites["a"]
		a.mu.Lock()
		defer a.mu.Unlock()
		r.equal(len(a.links), maxInbound)
	})
}
