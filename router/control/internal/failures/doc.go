// Package failures finds the addresses and receivers whose messages keep failing.
//
// Package live passes the router's counters to a History every few seconds, whether or not management asks for problems. The
// History compares their growth with the thresholds in counts.go, so that a low rate of failures, or the burst of failures
// during a restart, is not reported. Package problems turns the reports into text.
package failures
