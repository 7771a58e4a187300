package problems

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"sluice/router/control/live/internal/refusals"
	"sluice/router/control/measure"
	"sluice/router/forward/quota"
)

// allowTarget is the advice for an address to which an edge router may not send.
const allowTarget = "If its receivers are at other routers, add it to the targets of this router's user group in the interior " +
	"routers' policy; for a site, do that with sluice mesh apply. Otherwise start a receiver here"

// localReceiverGrace is how long after a forbidden sender its receiver may attach at the same site. The interior router
// also refuses addresses that are used only within a site, which is no problem.
const localReceiverGrace = 2 * time.Second

// noReceivers finds the addresses whose senders or messages wait because this router can reach no receiver.
func noReceivers(s *Snapshot) (list []finding) {
	wildcards := sync.OnceValue(s.unmatchedWildcards)
	for i := range s.Blocked {
		if a := &s.Blocked[i]; !a.Full {
			target, forbidden := s.RefusedTargets[AddressText(a.Key)]
			list = append(list, finding{
				key:      a.Key,
				certain:  forbidden && !a.DeliveredHere && s.Now.Sub(target.Since) >= localReceiverGrace,
				confirm:  func() bool { return a.waitingSenders() > 0 || a.Waiting > 0 },
				describe: func() measure.Problem { return a.explainDurable(s.noReceiver(a, wildcards())) },
			})
		}
	}
	return sortedByKey(list)
}

// fetchedBacklogs finds the addresses at which messages that an auto-link has fetched wait for a receiver.
func fetchedBacklogs(s *Snapshot) (list []finding) {
	for i := range s.FetchedBacklogs {
		b := &s.FetchedBacklogs[i]
		list = append(list, finding{key: "fetched " + b.Key, describe: func() measure.Problem { return s.fetchedBacklog(b) }})
	}
	return sortedByKey(list)
}

func (s *Snapshot) fetchedBacklog(b *FetchedBacklog) measure.Problem {
	p := aboutAddress(b.Key)
	p.Waiting = b.Waiting
	p.Text = fmt.Sprintf("router %s holds %s from a broker for %q, because ", s.ID, Count(b.Waiting, "message"), Short(p.Name))
	p.Advice, p.Command = "Start a receiver. See the addresses", s.here(seeAddresses)
	switch {
	case len(b.Targets) > 0:
		names := make([]string, len(b.Targets))
		for i, name := range b.Targets {
			names[i] = fmt.Sprintf("%q", Short(name))
		}
		p.Text += "the exchange finds no receiver at " + strings.Join(names, ", ")
	case b.Unbound:
		p.Text += "no binding of the exchange matches"
		p.Advice = "Add a binding, or give the exchange an alternateAddress that has a receiver. See the exchanges"
		p.Command = s.here("sluice stat exchanges")
	default:
		p.Text += "the address has no receiver"
	}
	return p
}

// noReceiver describes an address that has no receiver as far as this router knows.
func (s *Snapshot) noReceiver(a *BlockedAddress, wildcards []unmatchedWildcard) measure.Problem {
	p := aboutAddress(a.Key, a.Peers...)
	name := Short(p.Name)
	senders := a.whoWaits()
	p.Waiting, p.Buffered = a.Waiting, a.Accepts && a.Senders == 0
	for i := range s.AutoLinks {
		if l := &s.AutoLinks[i]; !l.In && l.Address == p.Name && l.Oper != "active" {
			p.Text = fmt.Sprintf("address %q has no link to its queue, and %s at router %s", name, senders, s.ID)
			p.Advice, p.Command = "See whether its broker is connected", s.here(seeAutoLinks)
			return p
		}
	}
	p.Cause, p.Partial = noReceiversCause(p.Name), true
	p.Text = fmt.Sprintf("nobody receives from %q, and %s at router %s", name, senders, s.ID)
	p.Advice = "Start a receiver, or compare the spelling with other addresses"
	p.Command = seeAddresses
	if s.meshed() {
		p.Command += " --all"
	}
	unknown := fmt.Sprintf("router %s knows no receiver of %q, and %s", s.ID, name, senders)
	refused := s.refusedReceiver(p.Name)
	switch advice := s.spellingAdvice(p.Name, wildcards); {
	case advice != "":
		p.Advice = advice + ". See the addresses"
	case s.meshed() && len(a.Key) > quota.MaxKey:
		p.Text = unknown + "; the address is too long to be announced between routers"
		p.Advice = fmt.Sprintf("Use an address of at most %d bytes, or attach a receiver to this router. "+
			"See the addresses", quota.MaxKey-len("M0"))
	case s.forbids(p.Name) && a.DeliveredHere: // probably the site's own receiver has stopped
		p.Text = fmt.Sprintf("%s. It reaches no other site, because %s", unknown, s.uplinkRefusalText(p.Name))
		p.Advice = allowTarget + ". See the addresses"
		p.Cause = ""
	case s.forbids(p.Name):
		p.Heading = fmt.Sprintf("Edge router %s may not send to %q", Short(s.ID), measure.Cut(p.Name, maxHeadingName))
		p.Text = fmt.Sprintf("%s at router %s, because %s", senders, s.ID, s.uplinkRefusalText(p.Name))
		p.Cause = ""
		p.Advice, p.Command = allowTarget+". See the attempts", s.here("sluice stat log edge:")
		if similar := s.Directory.Similar(p.Name); similar != "" {
			p.Advice = fmt.Sprintf("Did you mean %q? %s", similar, p.Advice)
		}
	case s.omitsAddresses():
		p.Text = unknown + "; receivers at other routers may have been left out at an address limit"
		p.Advice = "Resolve the address-limit problem first"
		p.Command = seeMeshProblems
	case s.NoUplink:
		p.Text, p.Cause = unknown+"; it has no uplink", uplinkCause(s.ID)
		p.Advice, p.Command = "See why its connectors fail", s.here(seeConnectors)
		p.Waiting, p.Partial = 0, false // the problem no-uplink counts them
	case refused != nil:
		if !a.DeliveredHere { // otherwise the real receiver may have stopped, and this one be rightly refused
			p.Heading = fmt.Sprintf("Receiver of %q is refused", measure.Cut(p.Name, maxHeadingName))
		}
		p.Text = fmt.Sprintf("%s at router %s, which does not let %s receive from %q%s",
			senders, s.ID, refusedPeer(refused), name, refusalCause(refused))
		p.Advice = "If that is the intended receiver, add the address to the sources of its user group. " +
			"Otherwise start the right one. See who is refused"
		p.Cause, p.Command = "", s.here(seeRefusals)
	case s.Directory.Similar(p.Name) != "":
		p.Advice = didYouMean(s.Directory.Similar(p.Name)) + ". See the addresses"
	default:
		s.deferToDeadLetters(a, &p)
	}
	return p
}

// forbids reports whether this is an edge router that may not send to an address.
func (s *Snapshot) forbids(name string) bool {
	_, refused := s.RefusedTargets[name]
	return refused
}

func (s *Snapshot) uplinkRefusalText(name string) string {
	return fmt.Sprintf("the interior router refuses its link to %q: %s", Short(name), errorText(s.RefusedTargets[name].Reason))
}

// refusedReceiver returns the recent refusal of a client or edge router that wanted to receive from an address, or nil.
func (s *Snapshot) refusedReceiver(name string) *refusals.Row {
	i := slices.IndexFunc(s.Refusals, func(r refusals.Row) bool { return r.Receiver && r.Address == name && s.stillRefused(&r) })
	if i < 0 {
		return nil
	}
	return &s.Refusals[i]
}

func didYouMean(similar string) string {
	return fmt.Sprintf("Did you mean %q, which has a receiver? Otherwise start one", similar)
}
