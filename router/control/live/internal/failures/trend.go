package failures

import (
	"slices"
	"time"
)

const (
	// maxSamples is the number of intervals with traffic that a trend keeps.
	maxSamples = 8
	// minBad is the number of intervals that must reach a threshold before failures are reported.
	minBad = 3
	// Failures have ended after minGood intervals below their threshold, or after maxPause without any.
	minGood  = 4
	maxPause = time.Minute
)

// A sample is the growth of the counters in one interval.
type sample struct {
	at     time.Time
	counts Counts
}

// A trend is the recent past of a subject that has had failures.
type trend struct {
	latest   Observation // the last observation that had a failure
	failedAt time.Time
	samples  []sample // oldest first

	// While the messages keep failing, these hold the threshold that was reached and the time when the failures began.
	reached *threshold
	since   time.Time
}

// add counts growth in the interval that ends now.
func (t *trend) add(growth Counts, now time.Time) {
	if n := len(t.samples); n == 0 || !t.samples[n-1].at.Equal(now) {
		t.samples = append(slices.Delete(t.samples, 0, max(0, n+1-maxSamples)), sample{at: now})
	}
	t.samples[len(t.samples)-1].counts.add(growth)
}

// judge decides whether the messages keep failing.
func (t *trend) judge(thresholds []threshold, grace time.Duration) {
	for i := range thresholds {
		if since, ok := t.persists(&thresholds[i], grace); ok {
			if t.reached == nil {
				t.since = since
			}
			t.reached = &thresholds[i]
			return
		}
	}
	recent := t.samples[max(0, len(t.samples)-minGood):]
	if t.reached != nil && !slices.ContainsFunc(recent, func(s sample) bool { return t.reached.reached(s.counts, 0) }) {
		t.reached = nil
	}
}

// persists looks for a period up to the last sample that lasts for grace, begins and ends with failures, and reaches
// the threshold both as a whole and in two thirds of its intervals.
func (t *trend) persists(limit *threshold, grace time.Duration) (since time.Time, ok bool) {
	last := t.samples[len(t.samples)-1]
	if !limit.reached(last.counts, 0) {
		return since, false
	}
	var sum Counts
	bad := 0
	for i, s := range slices.Backward(t.samples) {
		sum.add(s.counts)
		if !limit.reached(s.counts, 0) {
			continue
		}
		bad++
		steady := bad >= minBad && 3*bad >= 2*(len(t.samples)-i)
		if steady && last.at.Sub(s.at).Round(time.Second) >= grace && limit.reached(sum, minFailures) {
			return s.at, true
		}
	}
	return since, false
}

// sum adds up the samples since the failures began.
func (t *trend) sum() (sum Counts) {
	for _, s := range t.samples {
		if !s.at.Before(t.since) {
			sum.add(s.counts)
		}
	}
	return sum
}
