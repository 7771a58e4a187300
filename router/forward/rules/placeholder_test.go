package rules

import (
	"testing"
	"time"
)

func TestPlaceholderTime(t *testing.T) {
	type row = [ClientBacklog + 1]time.Duration // by BacklogKind
	const s, m = time.Second, time.Minute
	var (
		queue  = Settings{WorkQueue: true}
		anyone = []Absence{Gone, MayPoll, Polls, Reconnects}
		jobs   = row{ClientBacklog: Forever}
	)
	for _, c := range []struct {
		Settings
		absences []Absence
		want     row
	}{
		{Settings{}, []Absence{Gone}, row{}},
		{Settings{}, []Absence{MayPoll, Polls}, row{2 * s, 2 * s, m, m}},
		{Settings{}, []Absence{Reconnects}, row{10 * s, 2 * s, m, m}},
		{queue, []Absence{Gone, MayPoll, Reconnects}, jobs},
		{queue, []Absence{Polls}, row{2 * s, 2 * s, m, Forever}},
		{Settings{WorkQueue: true, SingleActive: true}, anyone, jobs},
		{Settings{SingleActive: true}, anyone, row{}}, // it has been replaced, or its router stops
	} {
		for _, why := range c.absences {
			for backlog, want := range c.want {
				if got := c.PlaceholderTime(why, BacklogKind(backlog)); got != want {
					t.Errorf("%+v, absence %d, backlog %d: got %v, want %v", c.Settings, why, backlog, got, want)
				}
			}
		}
	}
}
