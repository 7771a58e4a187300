package ondemand

import "fmt"

// ForbidEach calls f once for each transition, which the table forbids meanwhile, as if it had a defect.
// It is only for the tests in router/internal/assembly/containment.
func ForbidEach(f func(transition string)) {
	for s := range transitions {
		for e, next := range transitions[s] {
			if next == never {
				continue
			}
			transitions[s][e] = never
			f(fmt.Sprintf("state %d, event %d", s, e))
			transitions[s][e] = next
		}
	}
}
