package live

import (
	"time"

	"sluice/router/control/live/internal/refusals"
	"sluice/router/control/measure"
)

// RecordRefusal counts r.Count refusals, or one if that is 0. It may be called under any lock.
func (st *State) RecordRefusal(r measure.Refusal) { st.refusals.Add(r, time.Now()) }

// Refusals returns what the router has refused lately, the most frequent first.
func (st *State) Refusals() (list []measure.Refusal) {
	for _, r := range st.refusals.Rows(time.Now()) {
		list = append(list, r.Refusal)
	}
	return list
}

// Unanswered notes that a client left before it chose a login mechanism. Any login from its host clears that.
func (st *State) Unanswered(host, why string) { st.refuseLogin("", host, refusals.Mechanisms, why) }

// Refused notes that a login was refused. The user may not be known.
func (st *State) Refused(user, host, why string) {
	st.refuseLogin(user, host, refusals.Authentication, why)
}

// Denied notes that the policy has refused an authenticated user, who was not guessing a password.
// RecordRefusal can also say which rule has.
func (st *State) Denied(user, host, why string) { st.refuseLogin(user, host, "policy", why) }

func (st *State) refuseLogin(user, host, rule, why string) {
	st.RecordRefusal(measure.Refusal{
		Kind: measure.LoginRefusal, AtLogin: true, User: user, Host: host, Rule: rule, Reason: why,
	})
}

// Taken notes that a login was taken.
func (st *State) Taken(user, host string) { st.refusals.Admitted(user, host) }
