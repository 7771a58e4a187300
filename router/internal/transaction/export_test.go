package transaction

import (
	"fmt"
	"testing"
)

// ForbidEach runs f once for each transition, which the table forbids meanwhile, as if it had a defect.
// It returns those for which f has never reported an error.
func ForbidEach(t *testing.T, f func(*testing.T) (provoked bool)) (missed []string) {
	for s := range transitions {
		for e, next := range transitions[s] {
			if next == never {
				continue
			}
			name := fmt.Sprintf("%v when %v", event(e), state(s))
			t.Run(name, func(t *testing.T) {
				transitions[s][e] = never
				defer func() { transitions[s][e] = next }()
				if !f(t) {
					missed = append(missed, name)
				}
			})
		}
	}
	return missed
}
