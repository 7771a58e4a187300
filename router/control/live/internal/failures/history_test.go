package failures

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"
)

const interval, grace = 5 * time.Second, 20 * time.Second

func at(sample int) time.Time {
	return time.Unix(1_800_000_000, 0).Add(time.Duration(sample) * interval)
}

func TestSymptoms(t *testing.T) {
	for name, c := range map[string]struct {
		growth Counts
		link   uint64
		want   Symptom
	}{
		"one per cent":       {growth: Counts{Delivered: 99, Rejected: 1}},
		"expired":            {growth: Counts{Delivered: 80, Expired: 20}, want: AtSenders},
		"one at a time":      {growth: Counts{Released: 1}, want: AtSenders},
		"prefetch of churn":  {growth: Counts{Delivered: 40, Modified: 60, Attempts: 100, FailedAttempts: 60, LostAttempts: 60}},
		"only releases":      {growth: Counts{Attempts: 9, FailedAttempts: 9, ReleasedAttempts: 9}, want: AtReceivers},
		"crash loop":         {growth: Counts{Attempts: 2, FailedAttempts: 2, LostAttempts: 2}, want: AtReceivers},
		"rejecting visitors": {growth: Counts{Attempts: 5, FailedAttempts: 2, RejectedAttempts: 2}, want: AtReceivers},
		"unknown attempts":   {growth: Counts{FailedAttempts: 2, RejectedAttempts: 2}},
		"poison":             {growth: Counts{Attempts: 5000, FailedAttempts: 5, RepeatedAttempts: 5}, want: Poison},
		"releasing receiver": {growth: Counts{Attempts: 100, FailedAttempts: 20}, link: 1, want: AtReceivers},
	} {
		var h History
		var got Symptom
		o := Observation{Subject: Subject{Address: "q", Link: c.link}}
		for i := range 5 {
			o.Counts.add(c.growth)
			for _, r := range h.Sample([]Observation{o}, at(i), grace) {
				got = r.Symptom
			}
		}
		if got != c.want {
			t.Errorf("%s: symptom %d, want %d", name, got, c.want)
		}
	}
}

// In each interval all messages fail (x), none does (.), or there are none.
func TestTiming(t *testing.T) {
	for _, c := range [][2]string{
		{"xxxxxx.....", "----PPPPP--"},
		{"xxxx.......", "-----------"},
		{"xx...xx...xx", "------------"},
		{"x  x  x             ", "------PPPPPPPPPPPP--"},
	} {
		var h History
		got, o := "", Observation{Subject: Subject{Address: "q"}}
		for i, event := range c[0] {
			o.Counts.add(map[rune]Counts{'x': {Rejected: 10}, '.': {Delivered: 10}}[event])
			got += string("-P"[len(h.Sample([]Observation{o}, at(i), grace))])
		}
		if got != c[1] {
			t.Errorf("%q is reported as %q, want %q", c[0], got, c[1])
		}
	}
}

func TestOccasionalFailuresAreNotReported(t *testing.T) {
	observe := func(c Counts, name ...any) Observation {
		return Observation{Subject: Subject{Address: fmt.Sprint(name...)}, Counts: c}
	}
	for name, sample := range map[string]func(n uint64) []Observation{
		"requesters with named addresses": func(n uint64) []Observation {
			return []Observation{observe(Counts{Released: 1}, "replies/", n)}
		},
		"replies in a full ledger": func(n uint64) []Observation {
			return []Observation{observe(Counts{Released: 1}, "amqp:/_topo/0/A/temp.", n), observe(Counts{Delivered: 100 * n}, Overflow)}
		},
	} {
		var h History
		for i := range 20 {
			if reports := h.Sample(sample(uint64(i+1)), at(i), grace); len(reports) > 0 {
				t.Fatalf("%s: %+v", name, reports)
			}
		}
	}
}

// Attempts are counted only in samples with new failures.
func TestSamplesWithoutAttempts(t *testing.T) {
	var h History
	var reports []Report
	total := Counts{Attempts: 1000}
	for i := range 10 {
		o := Observation{Subject: Subject{Address: "q"}, Counts: total}
		o.Counts[Attempts] = 0
		if i%3 == 0 {
			total.add(Counts{Attempts: 2, FailedAttempts: 2, RejectedAttempts: 2})
			o.Counts = total
		}
		reports = h.Sample([]Observation{o}, at(i), grace)
	}
	if len(reports) != 1 {
		t.Errorf("got %+v, want one report", reports)
	}
}

// At low rates, one random rejection in a hundred is a large share of an interval.
func TestChanceIsNotReported(t *testing.T) {
	var h History
	rng, all := rand.New(rand.NewPCG(1, 2)), make([]Observation, 200)
	for sample := range 120 {
		for i := range all {
			all[i].Address = fmt.Sprint("q", i)
			for range 1 + i%20 {
				outcome := Delivered
				if rng.IntN(100) == 0 {
					outcome = Rejected
				}
				all[i].Counts[outcome]++
			}
		}
		if reports := h.Sample(all, at(sample), grace); len(reports) > 0 {
			t.Fatalf("%+v", reports)
		}
	}
}
