//go:build !unix

package server

import "math"

// descriptorLimit is unlimited here.
func descriptorLimit() uint64 { return math.MaxUint64 }
