package overlay

import "maps"

// An announcer tracks which state has been announced to a neighbour, and produces the frames that update it. It belongs to
// the link's writer.
type announcer struct {
	*link
	announced *state
	// For a legacy site: crl is the CRL that was in force when the connection began, until it is sent, and crlNumber is the
	// number of the last CRL sent.
	crl       []byte
	crlNumber uint64
}

func (a *announcer) state() *state {
	return &state{Items: a.node.numbersFor(a.Site), Route: a.node.routeFor(a.Site)}
}

// greeting returns the first frame, which a legacy site takes for a heartbeat.
func (a *announcer) greeting() frame {
	a.announced = a.state()
	return frame{State: a.announced}
}

func (a *announcer) next() []frame {
	switch p, _ := a.status(); p {
	case legacy:
		return a.nextCRLs()
	case current:
		a.crl = nil
		if s := a.state(); !maps.Equal(s.Items, a.announced.Items) || !s.Route.equal(a.announced.Route) {
			a.announced = s
			return []frame{{State: s}}
		}
	}
	return nil
}

func (a *announcer) nextCRLs() (frames []frame) {
	if a.crl != nil { // even if it is outdated: a restored CA recovers revocations from it
		frames = []frame{{CRL: a.crl}}
		a.crl = nil
	}
	if number, crl := a.node.opts.CRL.Current(); number != a.crlNumber {
		frames = append(frames, frame{CRL: crl})
		a.crlNumber = number
	}
	return frames
}
