package shutdown

import (
	"strings"
	"testing"
	"time"
)

// situationOf returns the situation in which the named fields are true.
func situationOf(t *testing.T, at stage, names string) situation {
	s := situation{stage: at}
	fields := map[string]*bool{
		"edge": &s.edge, "alone": &s.alone, "neighbour": &s.neighbour, "refused": &s.refused, "searched": &s.searched,
		"own": &s.ownWorker, "far": &s.farWorker, "reader": &s.reader,
		"behind": &s.behind, "overdue": &s.overdue, "nearlyOnTime": &s.nearlyOnTime, "progress": &s.progress,
		"congested": &s.congested, "leaving": &s.leaving, "small": &s.small,
		"ordered": &s.ordered, "outranked": &s.outranked, "nearest": &s.nearest, "deadLetters": &s.deadLetters,
	}
	for name := range strings.FieldsSeq(names) {
		if fields[name] == nil {
			t.Fatalf("there is no field %s", name)
		}
		*fields[name] = true
	}
	return s
}

func TestDecide(t *testing.T) {
	var keep fate
	offerAll := fate{offer: all}
	for _, c := range []struct {
		stage  stage
		fields string
		want   fate
	}{
		// The uplink.
		{early, "edge neighbour far own reader", offerAll},
		{early, "edge neighbour searched far own reader congested", fate{offer: all, setAside: excess}},
		{early, "edge neighbour searched far own nearest", keep},
		{early, "edge neighbour searched far ordered", keep},
		{early, "edge neighbour searched far own ordered small outranked", offerAll},
		{early, "edge neighbour searched far ordered reader behind", offerAll},
		{recalling, "edge neighbour far ordered reader small", fate{offer: all, takeBack: all}},
		{recalling, "edge neighbour far reader refused", fate{offer: all, setAside: excess, recall: true}},
		{early, "edge searched far", fate{passBacklog: true}},
		{middle, "edge neighbour searched far refused", fate{offer: all, passBacklog: true}},

		// Workers.
		{late, "neighbour searched own", keep},
		{late, "neighbour searched own behind small", keep},
		{recalling, "neighbour searched own behind small", fate{offer: excess}},
		{recalling, "neighbour searched own ordered behind small", keep},
		{middle, "neighbour searched own behind", fate{offer: excess}},
		{middle, "neighbour searched own behind progress", fate{offer: excess, takeBack: excess}},
		{late, "neighbour searched own behind refused", fate{offer: excess}},
		{early, "neighbour searched own ordered behind", offerAll},
		{early, "neighbour searched own ordered behind nearlyOnTime", keep},
		{recalling, "neighbour searched own ordered behind nearlyOnTime", fate{offer: all, takeBack: excess}},
		{early, "neighbour searched far deadLetters behind", fate{offer: excess}},
		{early, "neighbour searched own ordered leaving small", offerAll},
		{early, "neighbour searched far behind small", keep},
		{middle, "neighbour searched far behind small", offerAll},
		{late, "neighbour searched far deadLetters behind small", keep},

		// No worker.
		{early, "neighbour", keep},
		{early, "neighbour searched small", offerAll},
		{early, "alone reader small", fate{setAside: all}},
		{early, "neighbour searched reader small", keep},
		{middle, "neighbour searched reader small", fate{setAside: all}},
		{final, "neighbour own reader ordered", offerAll},

		// A worker and a reader.
		{early, "neighbour searched own reader behind", fate{setAside: excess}},
		{early, "neighbour searched own reader behind overdue", fate{setAside: excess, offer: excess}},
		{recalling, "neighbour searched own reader behind small", fate{setAside: excess, recall: true}},
	} {
		got := decide(situationOf(t, c.stage, c.fields))
		if got != c.want {
			t.Errorf("stage %d, %s: got %+v, want %+v", c.stage, c.fields, got, c.want)
		}
	}
}

func TestSchedule(t *testing.T) {
	began := time.Unix(0, 0)
	q := &queue{peak: 700, fallsFrom: began.Add(time.Second)}
	for elapsed, want := range map[time.Duration]int{0: 700, time.Second: 700, 4500 * time.Millisecond: 350, 7999 * time.Millisecond: 1, 8 * time.Second: 0} {
		if got := q.schedule(began.Add(elapsed), began.Add(8*time.Second)).of(q.peak); got != want {
			t.Errorf("after %v, %d jobs are allowed, want %d", elapsed, got, want)
		}
	}
}

func TestTimetable(t *testing.T) {
	began := time.Unix(0, 0)
	for elapsed, want := range map[time.Duration]stage{15: early, 16: middle, 20: middle, 21: late, 38: late, 39: recalling} {
		if got := newTimetable(began, 42*time.Second, true).stageAt(began.Add(elapsed * time.Second)); got != want {
			t.Errorf("after %d s: got stage %d, want %d", elapsed, got, want)
		}
	}
}
