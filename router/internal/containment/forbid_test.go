// Package containment runs whole routers with a defect in a state table. It must cost only one connection.
// The tables are in internal packages, so these tests cannot be under tests.
package containment

import "testing"

// forbidEach runs scenario for each forbidden transition, and returns those that it did not reach.
func forbidEach(t *testing.T, each func(func(string)), scenario func(*testing.T) (provoked bool)) (missed []string) {
	each(func(transition string) {
		t.Run(transition, func(t *testing.T) {
			if !scenario(t) {
				missed = append(missed, transition)
			}
		})
	})
	return missed
}
