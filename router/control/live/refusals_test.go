package live

import (
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"sluice/router/control/internal/problems"
)

// Refused logins are counted for each user and host, for ten minutes after the last one. There is a bound on them.
func TestRefused(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		st := New(Options{})
		start := time.Now()
		st.Refused("alice", "10.0.0.3:1000", "wrong password")
		st.Refused("bob", "10.0.0.3:1001", "wrong password")
		time.Sleep(9 * time.Minute)
		st.Refused("alice", "10.0.0.3:1002", "too many logins wait")
		time.Sleep(2 * time.Minute)
		list := st.refusals(time.Now())
		want := problems.Refusal{
			User: "alice", Host: "10.0.0.3", Why: "too many logins wait", Times: 2,
			Since: start, Last: start.Add(9 * time.Minute),
		}
		if len(list) != 1 || list[0] != want {
			t.Errorf("%+v, want %+v", list, want)
		}
		for i := range 2 * mostRefused {
			st.Refused(fmt.Sprint("user", i), fmt.Sprintf("10.0.%d.4:1", i), "wrong password")
		}
		if n := len(st.refusals(time.Now())); n != mostRefused {
			t.Errorf("%d are remembered", n)
		}
		time.Sleep(10 * time.Minute)
		if list := st.refusals(time.Now()); len(list) != 0 {
			t.Errorf("still %d", len(list))
		}
	})
}

// Somebody who guesses names does not drive other users off the list, nor fill it.
func TestRefused_GuessedNames(t *testing.T) {
	st := New(Options{})
	st.Refused("alice", "10.0.0.3:1000", "wrong password")
	for i := range 1000 {
		st.Refused(fmt.Sprint("user", i), "10.0.0.4:1", "wrong password")
	}
	list := st.refusals(time.Now())
	last := list[len(list)-1]
	if len(list) != mostTried+2 || list[0].User != "alice" || last.User != "other users" || last.Times != 1000-mostTried {
		t.Errorf("%+v", list)
	}
}

// Who has mistyped a password and logs in then is no problem any more. Who has tried many may have guessed it.
func TestTaken(t *testing.T) {
	st := New(Options{})
	st.Refused("alice", "10.0.0.3:1000", "wrong password")
	st.Refused("alice", "10.0.0.4:1000", "wrong password")
	for range 100 {
		st.Refused("bob", "10.0.0.3:1000", "wrong password")
	}
	st.Taken("alice", "10.0.0.3:1001")
	st.Taken("bob", "10.0.0.3:1001")
	var left []string
	for _, r := range st.refusals(time.Now()) {
		left = append(left, r.User+" "+r.Host)
	}
	if want := []string{"alice 10.0.0.4", "bob 10.0.0.3"}; !slices.Equal(left, want) {
		t.Errorf("%q are left, want %q", left, want)
	}
}
