// Package scenarios tests package forward through real links, without drivers or sockets. In forward's own
// directory, these tests would make Go compile admission and its dependencies a second time.
package scenarios

import (
	"reflect"

	"sluice/router/forward"
)

// field reads unexported state, so that forward's released API needs no accessors for tests. It takes no lock:
// these tests run in one goroutine. The result is invalid if the path crosses a nil pointer.
func field(of any, path ...string) reflect.Value {
	v := reflect.ValueOf(of)
	for _, name := range path {
		v = reflect.Indirect(v)
		if !v.IsValid() {
			break
		}
		v = v.FieldByName(name)
		if !v.IsValid() {
			panic("BUG: no field " + name)
		}
	}
	return v
}

// isShared reports whether the address knows anything of other sluice routers.
func isShared(a *forward.Address) bool {
	return !field(a, "remote").IsNil() && field(a, "remote", "inUse").Bool()
}

// stepsOf is how many receivers have been looked at or moved to choose among them.
func stepsOf(a *forward.Address) int {
	contested := field(a, "dests", "contested")
	contest := reflect.NewAt(contested.Type().Field(0).Type.Elem().Elem(), contested.FieldByName("v").UnsafePointer()) // an atomic.Pointer
	return int(contest.Elem().FieldByName("ready").FieldByName("steps").Int())
}

// visitsOf is how many edge peers and queues have been looked at.
func visitsOf(a *forward.Address) (n int) {
	for _, v := range []reflect.Value{field(a, "waits", "edges", "visits"), field(a, "remote", "edges", "watch", "visits")} {
		if v.IsValid() {
			n += int(v.Int())
		}
	}
	return n
}

// creditOf is what the receivers have left: as the address counts it, and as it adds up.
func creditOf(a *forward.Address) (counted, sum int) {
	for _, d := range destinationsOf(a) {
		left := int32(field(d, "limit").Uint() - field(d, "bound").Uint()) // serial numbers
		sum += int(max(left, 0))
	}
	return int(field(a, "dests", "credit").Int()), sum
}

func destinationsOf(a *forward.Address) (all []*forward.Destination) {
	for _, d := range field(a, "dests", "list").Seq2() {
		all = append(all, (*forward.Destination)(d.UnsafePointer()))
	}
	return all
}
