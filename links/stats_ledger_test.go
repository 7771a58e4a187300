package links

import (
	"runtime"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"
)

func ledgerNames(l *Ledger) (names []string, total BalanceCounts) {
	total = l.Each(func(name string, _ BalanceCounts, _ *Failure) { names = append(names, name) })
	slices.Sort(names)
	return names, total
}

func TestLedger_AMillionNamesTakeBoundedMemory(t *testing.T) {
	heap := func() int64 {
		var m runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&m)
		return int64(m.HeapAlloc)
	}
	before, l := heap(), NewLedger(strings.TrimSpace)
	for i := range 500_000 {
		l.AddDropped("missing/"+strconv.Itoa(i), 1)
		b := l.Acquire("gone/" + strconv.Itoa(i))
		b.addEnded(FateDropped, 1)
		b.Release()
	}
	if grown := heap() - before; grown > 2<<20 {
		t.Errorf("the ledger takes %d bytes", grown)
	}
	if _, total := ledgerNames(l); total.Ended[FateDropped] != 1_000_000 || total.UnderWay() != 0 {
		t.Errorf("the total is %+v", total)
	}
	now := time.Now()
	l.Expire(now)
	l.Expire(now.Add(crowdedRetention))
	l.AddDropped("later", 1)
	if names, _ := ledgerNames(l); !slices.Contains(names, "later") {
		t.Error("old names keep a new one out")
	}
}

func TestLedger_HealthyNamesLeaveRoomForFailures(t *testing.T) {
	l := NewLedger(strings.TrimSpace)
	for i := range 20_000 {
		l.find(strconv.Itoa(i), false).addEnded(FateAccepted, 1)
	}
	l.AddDropped("failing", 1)
	if names, _ := ledgerNames(l); !slices.Contains(names, "failing") {
		t.Error("the failure has no name")
	}
}

func TestLedger_Retention(t *testing.T) {
	l, start := NewLedger(strings.TrimSpace), time.Now()
	l.Acquire("used").addEnded(FateAccepted, 1)
	l.find("healthy", false).addEnded(FateAccepted, 1)
	l.find("open", false).entered.Add(1)
	l.AddDropped("failed", 1)
	for _, step := range []struct {
		after time.Duration
		want  string
	}{{0, "failed healthy open used"}, {time.Minute, "failed open used"}, {10 * time.Minute, "open used"}} {
		l.Expire(start.Add(step.after))
		if names, total := ledgerNames(l); strings.Join(names, " ") != step.want || total.Received != 4 {
			t.Errorf("after %v: %v with %d messages, want %s with 4", step.after, names, total.Received, step.want)
		}
	}
}

func TestLedger_ReportsEachFailureOnce(t *testing.T) {
	l := NewLedger(func(name string) string { return name })
	for _, b := range []*Balance{l.Acquire("q"), l.Topics(), l.find(otherAddresses, true)} {
		for f := range Fates {
			b.addEnded(f, 1)
			if want := !f.Delivered() && f != FateDiscarded; l.HasNewFailures() != want || l.HasNewFailures() {
				t.Errorf("%q, %v: want a new failure: %v, and then none", b.name, f, want)
			}
		}
	}
}
