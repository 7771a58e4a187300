package live

import (
	"net"
	"slices"
	"time"

	"sluice/router/control/internal/problems"
)

const (
	// refusedFor is how long a refused login is a problem after the last attempt.
	refusedFor = 10 * time.Minute
	// mostRefused is how many users and hosts are remembered whose logins were refused. Anybody can try any name.
	mostRefused = 64
	// mostTried is how many users of one host are told apart. Somebody who guesses names must not drive the others off the list.
	mostTried = 8
	// mistyped is how many times somebody may be refused who logs in then, and has just mistyped a password. Who was refused more often
	// may have guessed it.
	mistyped = 5
)

// A refusal is a user whose logins from a host are refused.
type refusal struct {
	user, host  string
	why         string // the last time
	times       int
	denied      int // of those, by the policy after authentication
	unanswered  int // of those, the client left before it chose a mechanism
	first, last time.Time
}

func (r *refusal) onlyUnanswered() bool { return r.unanswered == r.times }

// Unanswered notes that a client left before it chose a login mechanism. Any login from its host clears that.
func (st *State) Unanswered(host, why string) {
	st.mu.Lock()
	defer st.mu.Unlock()
	st.refused = withRefusal(st.refused, "", host, why, false)
	st.refused[len(st.refused)-1].unanswered++
}

// Refused notes that a login was refused. The user may not be known.
func (st *State) Refused(user, host, why string) { st.refuse(user, host, why, false) }

// Denied notes that the policy has refused an authenticated user, who was not guessing a password.
func (st *State) Denied(user, host, why string) { st.refuse(user, host, why, true) }

func (st *State) refuse(user, host, why string, denied bool) {
	st.mu.Lock()
	defer st.mu.Unlock()
	st.refused = withRefusal(st.refused, user, host, why, denied)
}

// withRefusal adds one to a list, and keeps that within its bounds.
func withRefusal(list []refusal, user, host, why string, denied bool) []refusal {
	now := time.Now()
	if h, _, err := net.SplitHostPort(host); err == nil {
		host = h
	}
	list = slices.DeleteFunc(list, func(r refusal) bool { return now.Sub(r.last) >= refusedFor })
	known, tried := false, 0
	for _, r := range list {
		if r.host == host {
			known, tried = known || r.user == user, tried+1
		}
	}
	if !known && tried >= mostTried {
		user = problems.ManyUsers
	}
	i := slices.IndexFunc(list, func(r refusal) bool { return r.user == user && r.host == host })
	r := refusal{user: user, host: host, first: now}
	switch {
	case i >= 0:
		r = list[i]
		list = slices.Delete(list, i, i+1)
	case len(list) >= mostRefused:
		list = slices.Delete(list, 0, 1)
	}
	r.why, r.last = why, now
	r.times++
	if denied {
		r.denied++
	}
	return append(list, r) // the last is the latest
}

// Taken notes that a login was taken.
func (st *State) Taken(user, host string) {
	if h, _, err := net.SplitHostPort(host); err == nil {
		host = h
	}
	st.mu.Lock()
	defer st.mu.Unlock()
	if len(st.refused) > 0 {
		st.refused = slices.DeleteFunc(st.refused, func(r refusal) bool {
			return r.host == host && (r.onlyUnanswered() || r.user == user && r.times-r.denied <= mistyped)
		})
	}
}

// refusals are those that still count.
func (st *State) refusals(now time.Time) []refusal {
	st.mu.Lock()
	defer st.mu.Unlock()
	return recentRefusals(st.refused, now)
}

func recentRefusals(list []refusal, now time.Time) []refusal {
	return slices.DeleteFunc(slices.Clone(list), func(r refusal) bool { return now.Sub(r.last) >= refusedFor })
}

// snapshotRefusals converts a list for problems.Snapshot.
func snapshotRefusals(list []refusal) (all []problems.Refusal) {
	for _, r := range list {
		all = append(all, problems.Refusal{
			User: r.user, Host: r.host, Why: r.why, Times: r.times, Unanswered: r.onlyUnanswered(), Since: r.first,
		})
	}
	return all
}
