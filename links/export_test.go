package links

import (
	"fmt"
	"testing"
)

// ForbidEach runs f once for each transition of copies and deliveries, which its table forbids meanwhile, as if it had a
// defect. It returns those for which f has reported an error.
func ForbidEach(t *testing.T, f func(*testing.T) (provoked bool)) (provoked []string) {
	for s := range copyStates {
		for e := range copyStates[s] {
			provoked = forbidOne(t, provoked, fmt.Sprint(copyEvent(e), " for ", copyState(s)), &copyStates[s][e], copyNever, f)
		}
	}
	for s := range deliveryStates {
		for e := range deliveryStates[s] {
			provoked = forbidOne(t, provoked, fmt.Sprint(deliveryEvent(e), " for ", deliveryState(s)), &deliveryStates[s][e], deliveryNever, f)
		}
	}
	return provoked
}

func forbidOne[S comparable](t *testing.T, provoked []string, name string, cell *S, never S, f func(*testing.T) bool) []string {
	if next := *cell; next != never {
		*cell = never
		defer func() { *cell = next }()
		t.Run(name, func(t *testing.T) {
			if f(t) {
				provoked = append(provoked, name)
			}
		})
	}
	return provoked
}
