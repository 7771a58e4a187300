// Package failures finds the addresses and receivers whose messages keep failing.
//
// Package live gives a History the router's counters every few seconds, whether or not anybody asks. The History
// compares their growth with the thresholds in counts.go, so that a low rate of failures, or the burst of a restart,
// is not reported. Package problems words the result.
package failures
