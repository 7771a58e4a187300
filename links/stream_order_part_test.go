package links

import (
	"testing"

	"sluice/amqp/transport"
)

type countedPlace struct{ releases int }

func (p *countedPlace) release(*transport.Conn) { p.releases++ }

// A part that has left its place releases it once, when it cannot need it any more.
func TestPartStates(t *testing.T) {
	for name, c := range map[string]struct {
		events   []partEvent
		want     partState
		releases int
	}{
		"new place":          {[]partEvent{foundPosition}, partInOrder, 1},
		"place, then worker": {[]partEvent{foundPosition, queuedFirst, foundWorker}, partBegun, 1},
		"idle worker":        {[]partEvent{queuedFirst}, partQueued, 0},
		"idle worker begins": {[]partEvent{queuedFirst, foundWorker}, partBegun, 1},
		"credit withdrawn":   {[]partEvent{queuedFirst, unqueued}, partDisplaced, 0},
		"recalled again":     {[]partEvent{leftPosition}, partDisplaced, 0},
		"returned":           {[]partEvent{wentBack, foundWorker, foundPosition}, partReturned, 0},
		"back after its bid": {[]partEvent{foundPosition, leftPosition}, partDisplaced, 1},
	} {
		p, old := new(orderedStream).add(nil), new(countedPlace)
		if !p.keepPlaceholder(old) {
			t.Fatal("a numbered part does not keep its place")
		}
		if p.step(leftPosition, nil); p.keepPlaceholder(new(countedPlace)) {
			t.Fatal("a displaced part keeps a second place")
		}
		for _, e := range c.events {
			p.step(e, nil)
		}
		if p.status != c.want || old.releases != c.releases {
			t.Errorf("%s: state %d after %d releases, want %d after %d", name, p.status, old.releases, c.want, c.releases)
		}
	}
}
