package problems

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"sluice/router/control/live/internal/failures"
	"sluice/router/control/live/internal/refusals"
	"sluice/router/control/measure"
)

const (
	// minUnanswered is the number of times that a host must disconnect before choosing a SASL mechanism for that to be a
	// problem. A single case may just be a broken connection.
	minUnanswered = 3
	// minWrongLogins is the number of failed logins of one user, or from one host, that is a problem. Fewer may be typing mistakes.
	minWrongLogins = 3
	// A rule's refusals persist if one peer was refused minRetries times over the short grace period, or if there are
	// minRefusals in all.
	minRetries  = 3
	minRefusals = 10
	// refusalsEnd is the pause after which a refusal no longer persists. Clients often back off for a minute.
	refusalsEnd = 2 * time.Minute
)

// sumRefusals returns the latest refusal of a group, with Count and Since covering the unresolved refusals of all its rows.
func sumRefusals(group []*refusals.Row) measure.Refusal {
	sum := slices.MaxFunc(group, func(a, b *refusals.Row) int { return a.Last.Compare(b.Last) }).Refusal
	sum.Count, sum.Since = 0, sum.Last
	for _, r := range group {
		sum.Count += r.Unresolved
		if r.UnresolvedSince.Before(sum.Since) {
			sum.Since = r.UnresolvedSince
		}
	}
	return sum
}

// userAndHost returns the user and host of a refusal. For a summary row, it returns "other users" and "other hosts" in place
// of empty fields.
func userAndHost(r *measure.Refusal) (user, host string) {
	if r.Others {
		return cmp.Or(r.User, "other users"), cmp.Or(r.Host, "other hosts")
	}
	return r.User, r.Host
}

func closedForMemory(s *Snapshot) (list []finding) {
	for _, r := range s.Refusals {
		if r.Rule != refusals.Eviction || r.Kind != measure.ConnectionRefusal {
			continue
		}
		name, host := userAndHost(&r.Refusal)
		who := strconv.Quote(name)
		peers := []string{name, host}
		if r.Others {
			who = "other clients"
			peers = peers[1:]
		}
		list = append(list, found(measure.Problem{
			Type: "router", Entity: s.ID, Name: peers[0], Key: name + "@" + host, Peers: peers, Since: r.Since,
			Text: fmt.Sprintf("router %s ran out of memory and closed %s of %s from %s, the last one because %s",
				s.ID, Count(r.Count, "connection"), who, host, r.Reason),
			Advice: "Fix that client, or raise memoryLimit; this clears ten minutes after the last one. " +
				"See who uses the memory now",
			Command: s.here("sluice stat memory"),
		}))
	}
	return list
}

// idleReceivers finds each address whose receivers were closed as idle while they held its messages.
func idleReceivers(s *Snapshot) (list []finding) {
	for _, group := range groupBy(s.Refusals, func(r *refusals.Row) (string, bool) { return r.Address, r.Rule == measure.IdleRule }) {
		r := sumRefusals(group)
		_, host := userAndHost(&r)
		name := cmp.Or(r.Address, "other addresses")
		list = append(list, found(measure.Problem{
			Type: "refusal", Name: name, Address: r.Address, Peers: []string{host}, Since: r.Since,
			Text: fmt.Sprintf("router %s closed %s with unsettled messages of %q, the last one from %s: %s",
				s.ID, Count(r.Count, "connection"), Short(name), host, r.Reason),
			Advice: "If the client was busy, raise the listener's idleTimeoutSeconds above its prefetch times its longest job, " +
				"or lower its prefetch; this clears ten minutes after the last one. See who was closed",
			Command: s.here(seeRefusals),
		}))
	}
	return list
}

// refusedLogins finds each pair of user and host that has unresolved refused logins. There is no grace period.
func refusedLogins(s *Snapshot) (list []finding) {
	groups := groupBy(s.Refusals, func(r *refusals.Row) (string, bool) {
		user, host := userAndHost(&r.Refusal)
		ended := refusals.AtLimit(&r.Refusal) && !s.stillRefused(r)
		return user + "@" + host, r.AtLogin && r.Unresolved > 0 && !ended
	})
	byUser, byHost := make(map[string]uint64), make(map[string]uint64)
	for _, group := range groups {
		r := sumRefusals(group)
		user, host := userAndHost(&r)
		byUser[user] += r.Count
		byHost[host] += r.Count
	}
	isOtherRefusal := func(r *refusals.Row) bool { return r.Rule != refusals.Authentication }
	for _, group := range groups {
		r := sumRefusals(group)
		user, host := userAndHost(&r)
		if len(group) == 1 && r.Rule == refusals.Mechanisms && r.Count < minUnanswered {
			continue
		}
		if max(byUser[user], byHost[host]) < minWrongLogins && !slices.ContainsFunc(group, isOtherRefusal) {
			continue
		}
		advice := "Correct the client's credentials or rights, or block its host"
		if refusals.AtLimit(&r) {
			advice = "Close connections that are not needed, or raise the limit"
		}
		list = append(list, found(measure.Problem{
			Type: "listener", Name: user, Key: user + "@" + host, Peers: []string{host}, Since: r.Since,
			Text: fmt.Sprintf("router %s has refused %s of %s from %s: %s",
				s.ID, Count(r.Count, "login"), cmp.Or(user, "a client"), host, r.Reason),
			Advice:  advice + ". See the attempts",
			Command: s.here("sluice stat log SERVER"),
		}))
	}
	return list
}

func (s *Snapshot) stillRefused(r *refusals.Row) bool {
	return r.Unresolved > 0 && s.Now.Sub(r.Last) < refusalsEnd
}

// persistentRefusals finds each rule that keeps refusing peers. It leaves out the refusals that closedForMemory,
// idleReceivers and refusedLogins report.
func persistentRefusals(s *Snapshot) (list []finding) {
	key := func(r *refusals.Row) (string, bool) {
		hasOwnKind := r.AtLogin || r.Rule == refusals.Eviction || r.Rule == measure.IdleRule
		return r.Kind + "/" + r.Vhost + "/" + r.Rule, !hasOwnKind && s.stillRefused(r)
	}
	retried := func(r *refusals.Row) bool { return r.Count >= minRetries && r.Last.Sub(r.Since) >= shortGrace(s) }
	for _, group := range groupBy(s.Refusals, key) {
		sum := sumRefusals(group)
		oneBurst := sum.Last.Sub(sum.Since) < shortGrace(s) && oneAttempt(group)
		many := sum.Count >= minRefusals && !oneBurst
		if !many && !slices.ContainsFunc(group, retried) {
			continue
		}
		id, _ := key(group[0])
		describe := func() measure.Problem { return s.persistentRefusal(group, sum.Count) }
		list = append(list, finding{key: id, since: sum.Since, describe: describe})
	}
	return list
}

// oneAttempt reports whether a single client has asked for several things, each of them once.
func oneAttempt(group []*refusals.Row) bool {
	named := slices.DeleteFunc(slices.Clone(group), func(r *refusals.Row) bool { return r.Others })
	return !slices.ContainsFunc(named, func(r *refusals.Row) bool {
		return r.Count > 1 || r.Container != named[0].Container || refusedPeer(r) != refusedPeer(named[0])
	})
}

// persistentRefusal describes the refusals of one rule, with the most frequent one as the example.
func (s *Snapshot) persistentRefusal(group []*refusals.Row, count uint64) measure.Problem {
	r := group[max(0, slices.IndexFunc(group, func(r *refusals.Row) bool { return !r.Others }))]
	thing := r.Kind
	if r.Kind == measure.SiteRefusal {
		thing = "request"
	}
	var peers []string
	for _, row := range group {
		if who := refusedPeer(row); !slices.Contains(peers, who) {
			peers = append(peers, who)
		}
	}
	named := peers[:min(len(peers), maxPeers)]
	text := fmt.Sprintf("router %s has refused %s of %s", s.ID, Count(count, thing), strings.Join(named, ", "))
	if len(peers) > len(named) {
		text += fmt.Sprintf(" and %d more", len(peers)-len(named))
	}
	switch {
	case r.Address == "":
	case slices.ContainsFunc(group, func(other *refusals.Row) bool { return other.Address != r.Address }):
		text += fmt.Sprintf(" for addresses such as %q", Short(r.Address))
	default:
		text += fmt.Sprintf(" for %q", Short(r.Address))
	}
	p := measure.Problem{
		Type: "refusal", Name: r.Rule, Peers: named, Address: r.Address,
		Heading: strings.ToUpper(r.Kind[:1]) + r.Kind[1:] + "s keep being refused",
		Text:    text + refusalCause(r),
		Advice:  "Correct the peer or the rule; this clears two minutes after the last refusal. See who is refused",
		Command: s.here(seeRefusals),
	}
	if r.Kind == measure.LinkRefusal && strings.HasPrefix(r.Rule, "amqp:") && s.Directory.LinkRouted(r.Address) {
		p.Advice = "The address has a link route, so check the queue and its permissions at the broker. See who is refused"
	}
	if r.Kind == measure.SiteRefusal && r.Container != "" && len(peers) == 1 {
		p.Cause = refusedCause(r.Container)
	}
	for _, row := range group {
		if row.Receiver && row.Address != "" && len(p.Explains) < maxExplained {
			p.Explains = append(p.Explains, noReceiversCause(row.Address))
		}
	}
	if r.Kind == measure.MessageRefusal { // refused messages of anonymous links do not count under their own address
		p.Explains = []string{failingCause(r.Address), failingCause(failures.Overflow)}
	}
	return p
}

func refusedPeer(r *refusals.Row) string {
	user, host := userAndHost(&r.Refusal)
	if r.Kind == measure.SiteRefusal && r.Container != "" {
		user = "router " + r.Container
	}
	return Short(cmp.Or(user, "a peer")) + " from " + host
}

func refusalCause(r *refusals.Row) string {
	return fmt.Sprintf(": %s (%s)", cmp.Or(errorText(r.Reason), "no reason was given"), Short(r.Rule))
}

// refusalOfSite returns a refusal of the site with this ID that still persists, or nil.
func (s *Snapshot) refusalOfSite(id string) *refusals.Row {
	for i := range s.Refusals {
		if r := &s.Refusals[i]; r.Kind == measure.SiteRefusal && r.Container == id && s.stillRefused(r) {
			return r
		}
	}
	return nil
}
