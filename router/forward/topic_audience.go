package forward

import (
	"slices"

	"sluice/links"
	"sluice/router/wire"
)

// An audience says which subscriptions want the messages of a topic, as far as that decides what edge routers and brokers have to
// send. A message does not go back over the edge connection on which it arrived, so it matters where the live (unnamed)
// subscriptions have receivers. Named subscriptions want every message, unless its edge router has made their jobs already.
type audience struct {
	live  extent
	named bool
}

func (e audience) union(o audience) audience {
	return audience{e.live.union(o.live), e.named || o.named}
}

func (e audience) isEmpty() bool { return e == audience{} }

// wants reports whether the audience needs the messages from side. The argument makesJobs says that they come from an edge router
// which serves all named subscriptions itself.
func (e audience) wants(side *links.Side, makesJobs bool) bool {
	return e.live.reaches(side) || (e.named && !makesJobs)
}

// makesAllJobs reports whether side is an edge router that knows every named subscription to which it may publish.
func makesAllJobs(side *links.Side) bool { return side != nil && side.MakesJobs }

// publishesAtEdge reports whether r comes from an edge router at which its address is a configured topic, and that makes all jobs.
func publishesAtEdge(r *links.Receiver) bool {
	return makesAllJobs(r.Peer().Side) && slices.Contains(r.Info().Capabilities, wire.CapPublishes)
}

// reaches reports whether e includes a receiver that is not behind side, and that a message from side may therefore go to.
func (e extent) reaches(side *links.Side) bool { return e.sides > 0 && e != extent{1, side} }

// union returns the extent of the receivers of both e and o.
func (e extent) union(o extent) extent {
	switch {
	case e.sides == 0:
		return o
	case o.sides == 0 || e == o:
		return e
	}
	return extent{sides: 2}
}

// changeAudience replaces the audience of a topic's subscriptions. The live ones count as one destination of the topic.
func (s *sides) changeAudience(before, now audience, implicit bool) {
	if now.named {
		s.setNamed(true, implicit)
	}
	if now.live.sides > 0 {
		s.count(now.live.only, 1)
	}
	if before.live.sides > 0 {
		s.count(before.live.only, -1)
	}
	if before.named && !now.named {
		s.setNamed(false, implicit)
	}
}
