package shutdown

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

func TestNeighbour_IsBusyWhileItAnswers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := new(neighbour)
		for _, step := range []struct {
			name string
			do   func()
			busy bool
		}{
			{"one offer", func() { n.noteOffer(2048, time.Now()) }, false},
			{"many offers", func() { n.noteOffer(31_000, time.Now()) }, true},
			{"silence", func() { time.Sleep(time.Second) }, false},
			{"an answer", func() { n.noteAnswers(1, time.Now()) }, true},
			{"many answers", func() { n.noteAnswers(1000, time.Now()) }, false},
		} {
			step.do()
			if n.isBusy() != step.busy {
				t.Errorf("after %s: busy is %t", step.name, !step.busy)
			}
		}
	})
}

func TestRescue_PausesOnlyWhileItWaits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		free, busy := new(neighbour), new(neighbour)
		busy.noteOffer(40_000, time.Now())
		waits := plan{queue: &queue{queued: 1}}
		offers := plan{queue: &queue{queued: 1}, offers: true}
		setsAside := plan{queue: &queue{queued: 1}, fate: fate{setAside: excess}}
		for name, c := range map[string]struct {
			waiting int
			last    plan
			to      *neighbour
			want    time.Duration
		}{
			"few queues":                {1, waits, free, 50 * time.Microsecond},
			"many queues":               {9999, waits, free, 100 * time.Millisecond},
			"an offer to a busy router": {9999, offers, busy, 100 * time.Millisecond},
			"an offer to a free router": {9999, offers, free, 0},
			"dead letters for a reader": {9999, setsAside, busy, 0},
		} {
			r := &rescue{neighbours: []*neighbour{c.to}}
			if got := r.pauseAfter(append(slices.Repeat([]plan{waits}, c.waiting), c.last)); got != c.want {
				t.Errorf("%s: a pause of %v, want %v", name, got, c.want)
			}
		}
	})
}

func TestShutdown_PausesLongerWithoutClients(t *testing.T) {
	const ms = time.Millisecond
	for _, c := range []struct {
		unattended bool
		left, want time.Duration
	}{{false, time.Minute, 100 * ms}, {true, time.Minute, 200 * ms}, {true, 400 * ms, 50 * ms}} {
		s := &shutdown{jobs: &rescue{pause: 100 * ms}, unattended: c.unattended}
		if got := s.pause(c.left); got != c.want {
			t.Errorf("%+v: a pause of %v", c, got)
		}
	}
}
