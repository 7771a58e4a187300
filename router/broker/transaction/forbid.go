package transaction

import "fmt"

// ForbidEach calls f once for each allowed transition. During the call that transition is forbidden, as if the table had a
// defect. It is only for the tests in router/internal/containment.
func ForbidEach(f func(transition string)) {
	for s := range transitions {
		for e, next := range transitions[s] {
			if next == never {
				continue
			}
			transitions[s][e] = never
			f(fmt.Sprintf("%v when %v", event(e), state(s)))
			transitions[s][e] = next
		}
	}
}
