package overlay

import "maps"

// An announcer tracks which state has been announced to a neighbour, and produces the frames that update it. It belongs to
// the link's writer.
type announcer struct {
	*link
	announced *state
}

func (a *announcer) state() *state {
	return &state{Items: a.node.numbersFor(a.Site), Route: a.node.routeFor(a.Site)}
}

// greeting returns the first frame.
func (a *announcer) greeting() frame {
	a.announced = a.state()
	return frame{State: a.announced}
}

func (a *announcer) next() []frame {
	if s := a.state(); !maps.Equal(s.Items, a.announced.Items) || !s.Route.equal(a.announced.Route) {
		a.announced = s
		return []frame{{State: s}}
	}
	return nil
}
