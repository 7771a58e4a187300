package shutdown

import "time"

// A stage is a part of the shutdown in which the rules for jobs stay the same. The order of the values matters.
type stage uint8

const (
	early     stage = iota
	middle          // readers need the remaining time, even for a small backlog
	late            // the schedule applies even to the jobs of a worker that has finished none
	recalling       // readers need the remaining time for the jobs that workers hold
	final           // the phase "hand over": the time of workers and readers is over
)

const (
	// parting is the time that is reserved for the last two phases, and at an interior router again for the phase "withdraw".
	parting = time.Second
	// recallTime is the length of the stage recalling.
	recallTime = 1500 * time.Millisecond
	// prefetchTime is how long before the recall the workers may be left to finish the jobs that they hold.
	prefetchTime = time.Second
	// searchTime is how long a router takes at most to learn of the workers and readers behind a neighbour.
	searchTime = time.Second
	// stallTime is how long a neighbour may take no job before the shutdown stops counting on it.
	stallTime = 5 * time.Second
)

// A timetable has the latest end of each phase.
type timetable struct {
	began                                 time.Time
	drain, withdraw, handOver, disconnect time.Time
}

func newTimetable(began time.Time, timeout time.Duration, interior bool) timetable {
	reserve := min(parting, timeout/4)
	t := timetable{began: began, disconnect: began.Add(timeout)}
	t.handOver = t.disconnect.Add(-reserve / 4)
	t.withdraw = t.disconnect.Add(-reserve)
	t.drain = t.withdraw
	if interior {
		t.drain = t.withdraw.Add(-reserve)
	}
	return t
}

// scaled returns d, but at most a quarter of the phase "drain", so that a short timeout has all stages too.
func (t timetable) scaled(d time.Duration) time.Duration { return min(d, t.drain.Sub(t.began)/4) }

// recall returns the beginning of the stage recalling.
func (t timetable) recall() time.Time { return t.drain.Add(-t.scaled(recallTime)) }

// finalPatience is how long the phase "hand over" waits for another router's answer before it tries another way.
func (t timetable) finalPatience() time.Duration { return t.handOver.Sub(t.withdraw) / 3 }

// stageAt returns the stage at a time before the phase "hand over".
func (t timetable) stageAt(now time.Time) stage {
	elapsed := now.Sub(t.began)
	switch {
	case !now.Before(t.recall()):
		return recalling
	case elapsed >= t.disconnect.Sub(t.began)/2:
		return late
	case elapsed >= t.drain.Sub(t.began)*2/5:
		return middle
	}
	return early
}
