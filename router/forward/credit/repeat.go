package credit

import "time"

// mostWait is the longest time between two repetitions.
const mostWait = int64(10 * time.Second)

// A repeat says when something is said again that has no answer: after a while,
// then after twice as long each time.
type repeat struct{ at, wait int64 }

func (r *repeat) begin(now, first int64) { r.at, r.wait = now+first, first }

func (r *repeat) end() { *r = repeat{} }

func (r *repeat) runs() bool { return r.at != 0 }

// due tells whether it is time, and if so plans the next time.
func (r *repeat) due(now int64) bool {
	if r.at == 0 || now < r.at {
		return false
	}
	r.wait = min(2*r.wait, mostWait)
	r.at = now + r.wait
	return true
}

// Sooner is the earlier one of two times, of which 0 is never.
func Sooner(a, b int64) int64 {
	if a == 0 || b != 0 && b < a {
		return b
	}
	return a
}
