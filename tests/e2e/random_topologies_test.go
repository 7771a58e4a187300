package e2e

import (
	"fmt"

	"sluice/tests/harness/bubble"
)

// A randomCable is a connection between routers that breaks and comes back.
type randomCable struct {
	name  string
	join  func() *bubble.Cable
	cable *bubble.Cable // nil while it is broken
}

func (c *randomCable) toggle(note func(string, ...any)) {
	if c.cable == nil {
		note("%s connects", c.name)
		c.cable = c.join()
		return
	}
	note("%s breaks", c.name)
	c.cable.Cut()
	c.cable = nil
}

func (w *world) oneRouter(o bubble.Options) (*bubble.Mesh, []*randomCable) {
	return bubble.New(w.t, o).Mesh(), nil
}

// interiorRouters is a random tree with further connections, often parallel ones, and unequal costs.
func (w *world) interiorRouters(o bubble.Options) (m *bubble.Mesh, cables []*randomCable) {
	ids := []string{"A", "B", "C", "D"}[:2+w.rnd.Intn(3)]
	m = bubble.NewMesh(w.t, o, ids...)
	add := func(a, b string) {
		cables = append(cables, &randomCable{name: a + "-" + b, join: func() *bubble.Cable { return m.Join(a, b, 1+w.rnd.Intn(3)) }})
	}
	for i := 1; i < len(ids); i++ {
		add(ids[w.rnd.Intn(i)], ids[i])
	}
	for i, a := range ids {
		for _, b := range ids[i+1:] {
			if w.rnd.Intn(3) == 0 {
				add(a, b)
			}
		}
	}
	return m, cables
}

// edgeRouters gives two interior routers an edge router each, which may have a second uplink.
func (w *world) edgeRouters(o bubble.Options) (m *bubble.Mesh, cables []*randomCable) {
	m = bubble.NewMesh(w.t, o, "A", "B").Line()
	for i, id := range []string{"E", "F"} {
		edge := m.AddEdge(o, id)
		add := func(to *bubble.Router) {
			cables = append(cables, &randomCable{name: id + "-" + to.ID, join: func() *bubble.Cable { return edge.Join(to) }})
		}
		add(m.Routers()[i])
		if w.rnd.Intn(2) == 0 {
			add(m.Routers()[w.rnd.Intn(2)])
		}
	}
	return m, cables
}

// play has three senders and three receivers act at random routers, while the cables break and come back.
func (w *world) play(m *bubble.Mesh, cables []*randomCable) {
	connectAll := func() {
		for _, c := range cables {
			if c.cable == nil {
				c.toggle(w.note)
			}
		}
		m.Settle()
	}
	connectAll()
	some := func() *bubble.Router { return m.Routers()[w.rnd.Intn(len(m.Routers()))] }
	w.r = m.Routers()[0]
	var senders []*randomSender
	var receivers []*randomReceiver
	for i := range 3 {
		receivers = append(receivers, &randomReceiver{world: w, r: some(), name: fmt.Sprint("in", i)})
		receivers[i].connect()
	}
	m.Soon()
	for i := range 3 {
		senders = append(senders, &randomSender{world: w, r: some(), name: fmt.Sprint("out", i)})
		senders[i].connect()
	}
	for range 300 {
		switch n := w.rnd.Intn(24); {
		case n < 2:
			wait(w.rnd.Intn(3))
		case n == 2 && len(cables) > 0:
			cables[w.rnd.Intn(len(cables))].toggle(w.note)
		case w.rnd.Intn(2) == 0:
			senders[w.rnd.Intn(3)].step()
		default:
			receivers[w.rnd.Intn(3)].step()
		}
	}
	connectAll()
	w.finish(senders, receivers)
	wait(10) // after which links that were detached and not closed give their deliveries back
	w.finish(senders, receivers)
	m.Idle()
	if w.t.Failed() {
		w.fatal(senders[0].p, "not idle")
	}
}
