package web

import "sluice/router/control/measure"

var (
	descProblems = gauge("problems", "Current problems, by kind.", "kind")
	descProblem  = gauge("problem", "1 per current problem, with the affected entity (name) and the cause (peer).", "kind", "name", "peer")
	descExpiring = gauge("expiring_end_seconds",
		"Earliest expiry that is a problem, as Unix time, by part of an sslProfile: own, chain, ca or crl.", "profile", "part")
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

func (c *collection) lastCrash(crash *measure.Crash) {
	var at int64
	if crash != nil {
		at = crash.Time.Unix()
	}
	c.gauge(descLastCrash, float64(at))
}
