package e2e

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"sluice/amqp"
	. "sluice/amqp/amqptest"
	"sluice/amqp/messaging"
	"sluice/router/control/config"
	"sluice/tests/harness/bubble"
	"sluice/tests/harness/slow"
)

// toggle breaks a connection between routers, or makes it again.
func (w *crowd) toggle(c *randomCable) {
	w.shake()
	c.toggle(w.note)
}

// shake notes which messages are on their way while connections between routers change.
func (w *crowd) shake() {
	for _, s := range w.sources {
		s.read()
	}
	for _, r := range w.sinks {
		if r.p != nil {
			r.read()
		}
	}
	for _, m := range w.sent {
		m.shaken = m.shaken || !m.over()
	}
}

// over tells whether nothing can befall a message any more.
func (m *parcel) over() bool {
	return m.outcome != "" || (m.settled || m.waived) && slices.ContainsFunc(m.got, func(rc *receipt) bool {
		return rc.complete && (rc.settled || rc.said != "")
	})
}

// A mesh is a line or a ring of two or three interior routers, and up to two edge routers.
func (w *crowd) build(m *bubble.Mesh, o bubble.Options) (cables []*randomCable, routers []*bubble.Router) {
	ids := []string{"A", "B", "C"}[:2+w.rnd.Intn(2)]
	for i, id := range ids {
		routers = append(routers, m.Add(o, id))
		if i > 0 {
			cables = append(cables, &randomCable{name: ids[i-1] + " and " + id, join: func() *bubble.Cable { return m.Join(ids[i-1], id, 1) }})
		}
	}
	if len(ids) == 3 && w.rnd.Intn(2) == 0 {
		cables = append(cables, &randomCable{name: "C and A", join: func() *bubble.Cable { return m.Join("C", "A", 1) }})
	}
	for _, id := range []string{"E", "F"}[:w.rnd.Intn(3)] {
		e, to := m.AddEdge(o, id), routers[w.rnd.Intn(len(ids))]
		routers = append(routers, e)
		cables = append(cables, &randomCable{name: id + " and " + to.ID, join: func() *bubble.Cable { return e.Join(to) }})
	}
	for _, s := range cables {
		w.note("%s connect", s.name)
		s.cable = s.join()
	}
	m.Settle()
	return cables, routers
}

func randomMeshRuns(t *testing.T, c config.Address, seed int64) {
	w, o := newCrowd(t, c, seed)
	w.mesh = true
	m := bubble.NewMesh(t, o)
	cables, routers := w.build(m, o)
	lossy := w.rnd.Intn(3) == 0
	w.gather(c, func() *bubble.Router {
		r := routers[w.rnd.Intn(len(routers))]
		w.note("the next one connects to %s", r.ID)
		return r
	})
	edges := slices.ContainsFunc(routers, func(r *bubble.Router) bool { return r.ID >= "E" })
	for _, r := range w.sinks { // what has crossed an edge connection does not go back, and is released if receivers leave
		r.steady = r.steady || edges
	}
	m.Soon()
	for range 150 {
		switch w.rnd.Intn(30) {
		case 0:
			m.Soon()
		case 1:
			time.Sleep(time.Duration(w.rnd.Intn(4000)) * time.Microsecond)
			synctest.Wait()
		case 2:
			if !lossy {
				continue
			}
			w.toggle(cables[w.rnd.Intn(len(cables))])
			w.calm = time.Now().Add(time.Hour)
			if !slices.ContainsFunc(cables, func(s *randomCable) bool { return s.cable == nil }) {
				w.calm = time.Now().Add(3 * time.Second)
			}
		case 3:
			if time.Now().Before(w.calm) {
				m.Settle()
			}
		default:
			w.step()
		}
	}
	for _, s := range cables {
		if s.cable == nil {
			w.toggle(s)
		}
	}
	m.Settle()
	w.end(m.Idle)
}

// What TestRandomRuns says holds for senders and receivers at several routers, too. Only what is on its way when a connection
// between routers is lost may come back, or be lost if it was sent settled.
func TestRandomMeshRuns(t *testing.T) {
	slow.UnderRace(t)
	seeded(t, 30, randomMeshRuns, map[string]config.Address{
		"balanced":        {},
		"balanced, again": {Redeliver: true},
		"closest":         {Distribution: config.Closest},
	})
}

// Only sluice routers put something in front of a message of another format, and take it off again.
func TestMessageOfAnotherFormatCrossesEdges(t *testing.T) {
	ways(t, bubble.Options{}, func(n *network, from, to *bubble.Router) {
		in := to.Receiver("in", "q", 10)
		n.Soon()
		out := from.Sender("out", "q")
		f := Settled(0, 0)
		f.HasMessageFormat, f.MessageFormat = true, 7
		out.Write(With(f, []byte("opaque")))
		n.Soon()
		if _, got, _ := in.Message(""); string(got) != "opaque" {
			n.T.Errorf("got %q", got)
		}
	})
}

// A message that waits at another router is not lost with its receiver there, also if its sender has settled.
func TestMesh_SettledWhileItWaitsElsewhere(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := bubble.NewMesh(t, bubble.Options{}, "A", "B").Line()
		far := m.Router("B").Dial() // has credit, but a closed window
		far.Handshake(Open("far"))
		begin, credit := Begin(), Flow(0, 0, 100)
		begin.IncomingWindow, credit.IncomingWindow = 0, 0
		far.BeginSession(0, begin)
		far.Attach(Receiving("far", 0, "q"))
		far.Write(credit)
		m.Soon()
		out, near := m.Router("A").Sender("out", "q"), m.Router("A").Receiver("near", "q", 0)
		out.Write(With(Transfer(0, 0), Text("job")))
		m.Soon()
		out.Write(Disposition(amqp.RoleSender, 0, 0, true, messaging.DeliveryState{}))
		far.Write(Detach(0, true))
		near.Write(Flow(0, 0, 1))
		m.Soon()
		near.Until("no receiver has had it", "transfer")
	})
}

// What an edge router passes on may say where it goes in its properties only, which are no part of what messages of a run
// have in common.
func TestMessagesFromAnEdgeGoWhereTheirPropertiesSay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := interior(t, bubble.Options{})
		a, b := r.Receiver("a", "a", 10), r.Receiver("b", "b", 10)
		p := r.DialEdge()
		p.Handshake(Open("E"))
		p.BeginSession(0, Begin())
		p.Attach(Sending("all", 0, ""))
		p.Until("", "flow handle=0")
		message := func(to string) []byte {
			return encoded(t, &messaging.Message{Properties: &messaging.Properties{To: to}, Body: to})
		}
		p.Write(With(Transfer(0, 0), message("a")), With(Transfer(0, 1), message("b")), With(Transfer(0, 2), message("a")))
		for _, in := range []*Peer{a, b, a} {
			if _, m, _ := in.Message(""); in == a && decoded(t, m).Body != "a" || in == b && decoded(t, m).Body != "b" {
				t.Errorf("got %v", decoded(t, m).Body)
			}
		}
		a.WantIdle("b is for others")
		a.Write(Disposition(amqp.RoleReceiver, 0, 1, true, messaging.Accepted))
		b.Write(Accept(0))
		r.Idle()
	})
}
