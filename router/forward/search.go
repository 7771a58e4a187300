package forward

import (
	"sluice/links"
	"sluice/router/forward/retry"
)

// Search offers the queued messages to s.
func (c Control) Search(s *links.Search) {
	a := c.a.lock()
	defer a.release()
	if b := a.backlog(); b != nil {
		for d := range b.claimed.deliveries { // filters are being evaluated for them
			s.Unreadable(d, links.Sighting{At: c.a})
		}
	}
	for q := range a.allQueues {
		place := links.Sighting{Stage: q.stage(), At: c.a}
		for e := range q.all {
			switch e.kind {
			case ownedEntry:
				s.Remaining(e.d, place)
			case shareEntry, streamEntry:
				s.Part(e.d, e.d.Len()-int(e.left), int(e.left), place)
			}
			place.Ahead += int(e.left)
		}
	}
}

func (q *queue) stage() links.Stage {
	switch {
	case q.round == retry.Paused:
		return links.StagePaused
	case q.round == retry.Final:
		return links.StageGivenUp
	case q.isLine():
		return links.StageAwaitsJob
	}
	return links.StageWaiting
}

// Search offers s the events that an isolated router keeps for the subscriptions that it may yet learn of.
func (t *Topics) Search(s *links.Search) {
	x := t.isolated()
	if x == nil {
		return
	}
	x.mu.Lock()
	defer x.mu.Unlock()
	for i := range x.kept {
		e := &x.kept[i]
		e.Search(s, links.Sighting{Stage: links.StageWaiting, To: e.topic.name, Ahead: i})
	}
}
