// Package slow lets a test say that it takes too long for the quick runs, which are those with -short.
//
//	             make test   race run of CI   make test-race
//	Test         skipped     skipped          runs
//	UnderRace    runs        skipped          runs
//	Matrix       a sample    a sample         a sample
//	Bulk         skipped     skipped          skipped
//
// CI runs all of them without the race detector, and "make race" runs all with it. Try to make a test cheaper before
// you mark it.
package slow
