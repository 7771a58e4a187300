// Package testhook lets the tests in enroll/scenarios inject faults without adding to enroll's API.
package testhook

import "sync/atomic"

// BeforeWrite, if set, can fail a change of a file in dir, as a kill would.
var BeforeWrite atomic.Pointer[func(dir string) error]
