//go:build !unix

package server

import "math"

// descriptorLimit reports no limit on systems other than Unix.
func descriptorLimit() uint64 { return math.MaxUint64 }
