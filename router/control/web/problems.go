package web

import (
	"time"

	"sluice/router/control/measure"
)

var (
	descProblems = gauge("problems", "Current problems, by kind.", "kind")
	descProblem  = gauge("problem", "1 per current problem, with the affected entity (name) and the cause (peer).", "kind", "name", "peer")
	descExpiring = gauge("expiring_end_seconds",
		"Earliest expiry that is a problem, as Unix time, by part of an sslProfile: own, chain, ca or crl.", "profile", "part")
	descAbsent = gauge("subscription_absent_seconds",
		"How long a durable or declared subscription has had no worker, while its messages wait at this router.", "name")
	descEndsIn = gauge("subscription_ends_in_seconds", "Time until such a subscription ends, unless it is declared.", "name")
)

// problems reports what is wrong: how much of each kind, and each one by itself.
func (c *collection) problems(list []measure.Problem) {
	count := make(map[measure.ProblemKind]int)
	told := make(map[string]bool)
	for i := range list {
		p := &list[i]
		if p.Others > 0 {
			count[p.Kind] += p.Others
			continue
		}
		count[p.Kind]++
		name, peer := label(p.Name), ""
		switch p.Kind {
		case measure.RefusedLogin: // somebody who guesses names would create a series for each
			name, peer = "", label(p.Peers[0])
		case measure.StuckReceiver, measure.SlowSubscriber:
			peer = label(measure.ContainerLabel(p.Peers[0]))
		}
		if key := keyOf([]string{string(p.Kind), name, peer}); !told[key] {
			told[key] = true
			c.gauge(descProblem, 1, string(p.Kind), name, peer)
		}
	}
	for _, kind := range measure.ProblemKinds {
		c.gauge(descProblems, float64(count[kind]), string(kind))
	}
}

// expiring lets alerts follow the problems, without a threshold of their own.
func (c *collection) expiring(list []measure.Problem) {
	earliest := make(map[[2]string]int64)
	for _, p := range list {
		if p.Expires.IsZero() {
			continue
		}
		labels := [2]string{label(p.Name), p.Part}
		if end, has := earliest[labels]; !has || p.Expires.Unix() < end {
			earliest[labels] = p.Expires.Unix()
		}
	}
	for labels, end := range earliest {
		c.gauge(descExpiring, float64(end), labels[:]...)
	}
}

// absences reports the times of the absent subscriptions that are problems. Of several with the same name, it reports the one
// that has been absent for longest, which comes first in the list.
func (c *collection) absences(list []measure.Problem, now time.Time) {
	reported := make(map[string]bool)
	for _, p := range list {
		name := label(p.Name)
		if p.Kind != measure.AbsentSubscription || p.Others > 0 || reported[name] {
			continue
		}
		reported[name] = true
		c.gauge(descAbsent, now.Sub(p.Since).Round(time.Second).Seconds(), name)
		if !p.Ends.IsZero() {
			c.gauge(descEndsIn, max(p.Ends.Sub(now), 0).Round(time.Second).Seconds(), name)
		}
	}
}

func (c *collection) lastCrash(crash *measure.Crash) {
	var at int64
	if crash != nil {
		at = crash.Time.Unix()
	}
	c.gauge(descLastCrash, float64(at))
}
