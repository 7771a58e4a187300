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

// Unanswered notes that a client left before it chose a login mechanism. Any login from its host clears that.
func (st *State) Unanswered(host, why string) {
	st.mu.Lock()
	defer st.mu.Unlock()
	st.refused = withRefusal(st.refused, "", host, why, false)
	st.refused[len(st.refused)-1].Unanswered++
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
func withRefusal(list []problems.Refusal, user, host, why string, denied bool) []problems.Refusal {
	now := time.Now()
	if h, _, err := net.SplitHostPort(host); err == nil {
		host = h
	}
	list = slices.DeleteFunc(list, func(r problems.Refusal) bool { return now.Sub(r.Last) >= refusedFor })
	known, tried := false, 0
	for _, r := range list {
		if r.Host == host {
			known, tried = known || r.User == user, tried+1
		}
	}
	if !known && tried >= mostTried {
		user = problems.ManyUsers
	}
	i := slices.IndexFunc(list, func(r problems.Refusal) bool { return r.User == user && r.Host == host })
	r := problems.Refusal{User: user, Host: host, Since: now}
	switch {
	case i >= 0:
		r = list[i]
		list = slices.Delete(list, i, i+1)
	case len(list) >= mostRefused:
		list = slices.Delete(list, 0, 1)
	}
	r.Why, r.Last = why, now
	r.Times++
	if denied {
		r.Denied++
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
		st.refused = slices.DeleteFunc(st.refused, func(r problems.Refusal) bool {
			return r.Host == host && (r.OnlyUnanswered() || r.User == user && r.Times-r.Denied <= mistyped)
		})
	}
}

// refusals are those that still count.
func (st *State) refusals(now time.Time) []problems.Refusal {
	st.mu.Lock()
	defer st.mu.Unlock()
	return recentRefusals(st.refused, now)
}

func recentRefusals(list []problems.Refusal, now time.Time) []problems.Refusal {
	return slices.DeleteFunc(slices.Clone(list), func(r problems.Refusal) bool { return now.Sub(r.Last) >= refusedFor })
}
