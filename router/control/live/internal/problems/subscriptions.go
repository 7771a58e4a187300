package problems

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"sluice/router/address/filter"
	"sluice/router/address/subscription"
	"sluice/router/control/measure"
)

// SubscriptionID returns the measure.Subscription.ID of the named subscription whose hidden address has this key.
func SubscriptionID(key string) string { return "shared/" + Digest(key) }

// absentSubscriptions finds the durable and declared subscriptions whose jobs wait because they have no worker. The grace period
// counts from the departure of the last worker, so a short deployment is no problem.
func absentSubscriptions(s *Snapshot) (list []finding) {
	list = make([]finding, len(s.Absences))
	for i := range s.Absences {
		a := &s.Absences[i]
		list[i] = finding{key: SubscriptionID(a.Key), since: s.Now.Add(-a.For), describe: func() measure.Problem { return s.absentSubscription(*a) }}
	}
	// This is the final order. The Tracker's stable sort would take much longer for thousands.
	slices.SortFunc(list, func(a, b finding) int { return cmp.Or(a.since.Compare(b.since), strings.Compare(a.key, b.key)) })
	return list
}

func (s *Snapshot) absentSubscription(a Absence) measure.Problem {
	spec, _ := subscription.ParseKey(a.Key)
	p := aboutAddress(a.Key)
	p.Cause = "absent/" + Digest(a.Key)
	p.Waiting, p.Buffered = a.Waiting, !a.Holds
	lifetime, whoWaits := measure.Durable, Count(a.Waiting, "message")+" wait"
	if a.Declared {
		lifetime = measure.Declared
	}
	switch {
	case a.Holds:
		whoWaits = "publishers wait with " + Count(a.Waiting, "message")
	case a.Waiting == 1:
		whoWaits += "s"
	}
	worker, where := "worker", "router "+s.ID
	p.Advice = "Start a worker"
	if s.NoUplink {
		worker, where = "reachable worker", where+", which has no uplink"
		p.Advice = "Restore the uplink"
	}
	p.Text = fmt.Sprintf("the %s subscription %q%s has had no %s for %v, so %s at %s",
		lifetime, Short(p.Name), qualifiers(&spec), worker, a.For.Truncate(time.Second), whoWaits, where)
	if a.Declared {
		p.Text += "; it does not end by itself"
		p.Advice += ". If the subscription is not needed, remove its address section from every router, and then end it " +
			"with sluice manage unsubscribe. See the subscriptions"
		p.Command = s.here(seeSubscriptions)
		s.suggestNamesake(&spec, &p)
		return p
	}
	if a.EndsIn == 0 {
		p.Text += "; it does not end while the uplink is down"
	} else {
		p.Ends = s.Now.Add(a.EndsIn)
		p.Text += fmt.Sprintf("; it ends in %v, and waiting messages are then rejected", (a.EndsIn + time.Second - 1).Truncate(time.Second))
	}
	p.Advice += ". To end the subscription now, which drops its messages and lets the publishers continue"
	p.Command = s.here("sluice manage unsubscribe " + s.subscriptionArgument(&spec, a.Key))
	return p
}

// qualifiers returns the client ID and the selector of a subscription in parentheses, or "" if it has neither.
func qualifiers(spec *subscription.Spec) string {
	var parts []string
	if id := spec.ClientID(); id != "" {
		parts = append(parts, fmt.Sprintf("client ID %q", Short(id)))
	}
	if spec.HasPlaceholder() {
		parts = append(parts, "with a selector")
	} else if f, _ := filter.Decode(spec.Filter); f != nil {
		parts = append(parts, fmt.Sprintf("selector %q", Short(f.String())))
	}
	if len(parts) == 0 {
		return ""
	}
	return " (" + strings.Join(parts, ", ") + ")"
}

// suggestNamesake adds a hint to the problem of a declared subscription if another subscription with its name has workers,
// because these workers were probably meant for the declared one.
func (s *Snapshot) suggestNamesake(declared *subscription.Spec, p *measure.Problem) {
	others := slices.DeleteFunc(slices.Clone(s.Directory.Namesakes(declared.Share)), func(n Namesake) bool {
		return !n.HasWorkers || n.Tenant != declared.Tenant || len(differences(declared, &n.Spec)) == 0
	})
	if len(others) == 0 {
		return
	}
	nearest := slices.MinFunc(others, func(a, b Namesake) int {
		return cmp.Or(len(differences(declared, &a.Spec))-len(differences(declared, &b.Spec)), cmp.Compare(a.Name(), b.Name()))
	})
	p.Text += fmt.Sprintf(". The subscription %q%s has workers, and differs in its %s",
		Short(nearest.Public()), qualifiers(&nearest.Spec), strings.Join(differences(declared, &nearest.Spec), " and "))
	p.Advice = "If those workers are meant for it, make their topic, selector and client ID agree with the address section. " +
		"Otherwise start a worker. See the subscriptions"
}

// differences names the parts of their identities in which two subscriptions with the same name differ.
func differences(a, b *subscription.Spec) (parts []string) {
	if a.Address != b.Address {
		parts = append(parts, "topic")
	}
	if a.Filter != b.Filter {
		parts = append(parts, "selector")
	}
	if a.ClientID() != b.ClientID() {
		parts = append(parts, "client ID")
	}
	return parts
}

// subscriptionArgument returns the words by which "sluice manage unsubscribe" finds exactly this subscription.
func (s *Snapshot) subscriptionArgument(spec *subscription.Spec, key string) string {
	name := spec.Public()
	isTwin := func(n Namesake) bool { return n.Spec != *spec && n.Public() == name }
	switch namesakes := s.Directory.Namesakes(spec.Share); {
	case !measure.Typeable(name) || len(name) > MaxName || slices.ContainsFunc(namesakes, isTwin):
		return "--identity subscription/" + SubscriptionID(key)
	case len(namesakes) == 1 && measure.Typeable(spec.Share):
		return measure.Argument(spec.Share)
	}
	return measure.Argument(name)
}

// namedLoss adapts the problem of a loss to a named subscription.
func (s *Snapshot) namedLoss(l Loss, p *measure.Problem) {
	const (
		misses = "misses every message until a worker attaches"
		keepIt = "If it is still needed, start a worker; to keep it for longer, declare it or raise keepSubscriptionSeconds"
	)
	ended := "ended/" + Digest(l.Key)
	switch {
	case l.isEmpty():
		p.Heading = fmt.Sprintf("Subscription %q has ended", measure.Cut(p.Name, maxHeadingName))
		p.Text = fmt.Sprintf("the subscription %q had no worker for too long, so it has ended at router %s, and %s",
			Short(p.Name), s.ID, misses)
		p.Cause = ended
		p.Advice = keepIt + ". This clears after ten minutes. See the subscriptions"
		return
	case l.Ended:
		p.Text += ". It has ended, and " + misses
		p.Explains = []string{ended}
		p.Advice = keepIt
	case l.InIsolation:
		p.Advice = "If the subscription existed then and its workers lack the messages, publish them again. " +
			"To prevent such a loss, declare the subscription at this router"
	case l.Declared:
		p.Advice = "Check its workers. In its address section, " + measure.JobRemedy(l.Cause)
	default:
		p.Advice = "Check its workers. An address section that declares the subscription keeps it without workers; there, " +
			measure.JobRemedy(l.Cause)
	}
	p.Advice += ". This clears ten minutes after the last loss. See the subscriptions"
}
