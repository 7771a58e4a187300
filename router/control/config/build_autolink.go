package config

import (
	"cmp"
	"strings"

	"sluice/router/address"
	"sluice/router/address/reserved"
	"sluice/router/address/subscription"
)

// AutoLink is an autoLink entity: a link that the router attaches to containers by itself.
type AutoLink struct {
	Pos             Position
	Name            string // as given; empty if not
	Address         string // in this network
	In              bool   `attr:"direction"` // the container sends
	Phase           int
	ContainerID     string // one of both says which containers are meant
	Connection      string // name of a listener or connector
	ExternalAddress string // at the container; empty if it is the same
	Fallback        bool

	// Of the source or target at the container.
	Capabilities string // separated by commas
	Durability   string // configuration or unsettled-state; empty for none
	Filters      string // a JSON object; empty for none
}

// Key identifies an auto-link in changes: its name, or else what it does.
func (a *AutoLink) Key() string {
	return cmp.Or(a.Name, a.Direction()+" "+a.Address+" "+cmp.Or(a.ContainerID, a.Connection))
}

// Direction is that of its messages, seen from this router.
func (a *AutoLink) Direction() string {
	if a.In {
		return "in"
	}
	return "out"
}

// At is the name of the address at the container.
func (a *AutoLink) At() string { return cmp.Or(a.ExternalAddress, a.Address) }

// Subscription returns the name of the declared subscription whose worker the auto-link is, as subscription.Spec.Public has it.
// It returns "" if the auto-link is for an ordinary address.
func (a *AutoLink) Subscription() string {
	if s, is := subscription.ParsePublic(address.Trim(a.Address)); is {
		return s.Public()
	}
	return ""
}

// autoLinkShare is the name of the subscriptions that OwnSubscription returns.
const autoLinkShare = "$autolink"

// OwnSubscription returns the shared subscription from which an out auto-link receives if its address is a topic. The subscription keeps
// the events while the broker is away. The result is false for an auto-link that can have none.
//
// A listener may have several brokers, each of which gets every event. The argument peer is then the container-id of one of them.
func (a *AutoLink) OwnSubscription(self address.Identity, peer string) (subscription.Spec, bool) {
	topic := a.Serves(self).Text
	s := subscription.Spec{Address: topic, Share: autoLinkShare, Container: self.ID + " " + a.Connection + a.ContainerID + " " + a.At() + " " + peer}
	isPlain := !a.In && !a.Fallback && a.Phase == 0 && a.Subscription() == "" && !subscription.IsPattern(topic)
	return s, isPlain && subscription.ValidClientID(s.Container) && s.Validate() == nil
}

// TakesFrom reports whether the auto-link sends the messages of the address with this key to its container.
func (a *AutoLink) TakesFrom(key string, self address.Identity) bool {
	if s, hidden := subscription.ParseKey(key); hidden {
		own, has := a.OwnSubscription(self, "")
		isOwn := has && s.Public() == own.Public() && strings.HasPrefix(s.Container, own.Container)
		return isOwn || (!a.In && a.Subscription() == s.Public())
	}
	return !a.In && a.Serves(self).Key() == key
}

// Serves is the address that it takes messages from, or gives them to, unless it is for a Subscription.
func (a *AutoLink) Serves(self address.Identity) address.Address {
	phase := '0' + byte(a.Phase)
	if a.Fallback && !a.In {
		phase = address.PhaseFallback
	}
	return address.Parse(a.Address, self).WithPhase(phase)
}

func (b *builder) addAutoLink(e *entity) {
	a := decode(e, AutoLink{Pos: e.pos})
	a.In = e.text("direction") == "in"
	if a.Subscription() != "" {
		b.checkWorker(e, &a)
	} else {
		b.checkMobile(e, "address")
		if e.get("phase") == nil && !a.Fallback {
			if a.In {
				a.Phase = 1
			}
			b.unphased = append(b.unphased, len(b.config.AutoLinks))
		}
	}
	b.terminus(e, &a)
	switch {
	case a.ContainerID != "" && a.Connection != "":
		b.mistake(e.posOf("connection"), "both containerId and connection are given; use one of them")
	case a.ContainerID == "" && a.Connection == "":
		b.warn(e.pos, "the autoLink for %s has no effect; set containerId or connection in it", quoted(a.Address))
	}
	b.config.AutoLinks = append(b.config.AutoLinks, a)
}

// checkWorker reports the errors in an auto-link for a subscription that can be found without reading other sections.
func (b *builder) checkWorker(e *entity, a *AutoLink) {
	switch {
	case a.In:
		b.mistake(e.posOf("direction"), "an autoLink can only receive from a subscription; use direction: out, or give it the address of the topic")
	case a.ExternalAddress == "":
		b.mistake(e.posOf("address"), "the autoLink for the subscription %s needs externalAddress, the name of the queue at the broker", quoted(a.Address))
	case a.Fallback:
		b.mistake(e.posOf("fallback"), "a subscription has no fallback; remove fallback")
	case a.Phase != 0:
		b.mistake(e.posOf("phase"), "a subscription has no phases; remove phase")
	}
}

// checkWorkersDeclared reports each auto-link for a subscription that no section declares, or that several do.
func (b *builder) checkWorkersDeclared() {
	declared := make(map[string]int)
	for i := range b.config.Addresses {
		if s, is := subscription.ParsePublic(address.Trim(b.config.Addresses[i].Pattern)); is {
			declared[s.Public()]++
		}
	}
	for i := range b.config.AutoLinks {
		l := &b.config.AutoLinks[i]
		switch name := l.Subscription(); {
		case name == "" || l.In:
		case declared[name] == 0:
			b.mistake(l.Pos, "the subscription of this autoLink is not declared; add an address section with pattern: %s", quoted(name))
		case declared[name] > 1:
			b.mistake(l.Pos, "%d sections declare subscriptions with the address of this autoLink, %s; give its subscription a name of its own",
				declared[name], quoted(name))
		}
	}
}

// checkMobile reports an attribute that is not the address of clients, which may be anywhere
// in the network.
func (b *builder) checkMobile(e *entity, name string) {
	g := e.get(name)
	if g == nil {
		return
	}
	if a := address.Parse(g.text, address.Identity{}); a.Class != address.Mobile || a.Text == "" || strings.HasPrefix(a.Text, "$") {
		b.mistake(g.value.pos, "%s must be a name that does not begin with _local/, _topo/, _edge/ or $, but is %s", name, quoted(g.text))
	} else if reserved.Name(a) {
		b.warn(g.value.pos, "%s has no effect, because %s is reserved for the router; use another address", name, quoted(g.text))
	}
}

// checkAutoLinks compares auto-links with the sections of their addresses.
func (b *builder) checkAutoLinks() {
	if b.part {
		return
	}
	var tree address.Tree[*Address]
	for i := range b.config.Addresses {
		tree.Insert(b.config.Addresses[i].Match, &b.config.Addresses[i])
	}
	b.checkPhases(&tree)
	b.checkWorkersDeclared()
}

// checkPhases warns of auto-links whose messages nobody gets, or that get none, because the
// address has no waypoint. If a phase is given, that is intended.
func (b *builder) checkPhases(tree *address.Tree[*Address]) {
	type flow struct {
		address string
		in      bool
		phase   int
	}
	flows := make(map[flow]bool, len(b.config.AutoLinks))
	for _, l := range b.config.AutoLinks {
		flows[flow{l.Address, l.In, l.Phase}] = true
	}
	for _, i := range b.unphased {
		l := &b.config.AutoLinks[i]
		clients := 0 // the phase in which they are
		if a, ok := tree.Match(address.Parse(l.Address, address.Identity{}).Text); ok {
			if clients = a.IngressPhase; l.In {
				clients = a.EgressPhase
			}
		}
		if clients == l.Phase || flows[flow{l.Address, !l.In, l.Phase}] {
			continue
		}
		if l.In {
			b.warn(l.Pos, "clients get no messages from this autoLink: receivers from %s have phase %d, but the autoLink has phase %d. If clients only receive from this queue, set phase: %[2]d in the autoLink. If they also send to it, set waypoint: yes in an address section for %[1]s",
				quoted(l.Address), clients, l.Phase)
		} else {
			b.warn(l.Pos, "this autoLink gets no messages from clients: messages to %s have phase %d, but the autoLink has phase %d; set phase: %[2]d in it",
				quoted(l.Address), clients, l.Phase)
		}
	}
}
