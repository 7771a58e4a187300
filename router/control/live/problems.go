package live

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"sluice/links"
	"sluice/router/address"
	"sluice/router/control/config"
	"sluice/router/control/management"
	"sluice/router/control/measure"
	"sluice/router/forward"
)

const (
	// certificateSoon is how long before its end a certificate is a problem.
	certificateSoon = 30 * 24 * time.Hour
	// mostProblems is how many of a kind are told one by one. Those that began first come first.
	mostProblems = 100
	// maxTold is the most bytes of a name that is told in a sentence. Clients choose names.
	maxTold = 100
	// fresh is how old the last look at the links may be when somebody asks for problems.
	fresh = time.Second
)

// A problemID is the same for as long as a problem lasts.
type problemID struct {
	kind measure.ProblemKind
	key  string
}

// A beginning is when a problem was first seen, of those that do not say it themselves.
type beginning struct {
	since, seen time.Time
	count       uint64 // of events that say that it had ended meanwhile
}

// Problems are what is wrong now, in the order of their kinds, and from the oldest on.
func (st *State) Problems() []measure.Problem { return st.problems(fresh) }

// problems looks at links that were not looked at for as long as age.
func (st *State) problems(age time.Duration) []measure.Problem {
	f := &finding{State: st, now: time.Now()}
	f.lost()
	certificates := f.Certificates()
	connectors := st.Connectors()
	f.autoLinks = st.AutoLinkList()
	waiting, most := st.Hoarders()
	var sites []string
	if st.Sites != nil {
		sites = st.Sites()
	}
	st.looking.Lock()
	if f.now.Sub(st.seen.looked) >= age {
		st.look(f.now)
	}
	f.memory(waiting, most)
	f.uplink()
	f.unreachableSites(sites)
	for i := range connectors {
		f.connector(&connectors[i])
	}
	for i := range f.autoLinks {
		if l := &f.autoLinks[i]; l.Oper == "failed" {
			f.autoLink(&l.AutoLink, l.ID, l.LastError)
		}
	}
	f.slowSubscribers(f.links())
	f.unmatchedTopics()
	f.addresses()
	f.sessions()
	f.streams()
	f.fullReceivers()
	f.unsettledLimits()
	f.slowFilters()
	f.subscriptionLosses()
	f.certificates(certificates)
	f.omitted()
	f.shortages()
	f.drift()
	f.suspects()
	f.routersWithoutTopics()
	f.refusedTopics()
	f.forgetEnded()
	st.looking.Unlock()
	f.logins()
	f.closures()
	f.brokerLimits()
	f.crash()
	f.flapping()
	f.failedReload()
	f.outdatedConfigurations()
	slices.SortStableFunc(f.found, func(a, b measure.Problem) int {
		return cmp.Or(cmp.Compare(a.Rank(), b.Rank()), a.Since.Compare(b.Since), cmp.Compare(a.Key, b.Key))
	})
	return f.found
}

// A finding is one time that problems are looked for.
type finding struct {
	*State
	now       time.Time
	autoLinks []management.AutoLink
	wildcards []unmatchedWildcard // nil until needed
	found     []measure.Problem
}

func (f *finding) add(p measure.Problem) {
	p.Command += f.at()
	f.addForMesh(p)
}

// addForMesh adds a problem whose command is not for this router alone.
func (f *finding) addForMesh(p measure.Problem) {
	if p.Key == "" {
		p.Key = p.Name
	}
	if len(p.Key) > maxTold {
		p.Key = fmt.Sprintf("%s%x", told(p.Key), sha256.Sum256([]byte(p.Key)))
	}
	for i := range p.Peers {
		p.Peers[i] = told(p.Peers[i])
	}
	p.Critical = p.Critical || p.Kind == measure.NoUplink || p.Kind == measure.FailingAutoLink
	if p.Heading == "" {
		p.Heading = heading(&p)
	}
	f.found = append(f.found, p)
}

// others adds that there are n more of a kind than are told. The text says so after their number.
func (f *finding) others(kind measure.ProblemKind, n int, since time.Time, text, command string) {
	if n > 0 {
		f.add(measure.Problem{Kind: kind, Others: n, Type: "router", Entity: f.Router.ID, Key: "others", Since: since, Text: fmt.Sprintf("%d %s", n, text), Advice: "See all", Command: command})
	}
}

// told is a name as it stands in a sentence.
func told(name string) string { return measure.Cut(name, maxTold) }

// at has commands ask this router, whichever they connect to.
func (f *finding) at() string {
	switch f.Router.Mode {
	case config.Interior:
		return " --router " + measure.Argument(f.Router.ID)
	case config.EdgeMode:
		return " --edge " + measure.Argument(f.Router.ID)
	}
	return ""
}

// began returns when a problem was first seen, which may be now. A problem that has ended and come back since the last look
// has another count. It is called with looking held.
func (f *finding) began(kind measure.ProblemKind, key string, count uint64) time.Time {
	id := problemID{kind, key}
	b, known := f.begun[id]
	if !known || b.count != count {
		b = beginning{since: f.now, count: count}
	}
	b.seen = f.now
	f.begun[id] = b
	return b.since
}

// forgetEnded forgets the beginnings of what was not seen this time.
func (f *finding) forgetEnded() {
	for id, b := range f.begun {
		if b.seen != f.now {
			delete(f.begun, id)
		}
	}
}

func (f *finding) lost() {
	if f.Network != nil {
		lost := f.Network.Status().Lost
		f.sampleMesh(f.now)
		for _, l := range lost {
			if !f.behindRestart(l, f.now) {
				f.lostRouter(l.ID, "router", l.Since)
			}
		}
	}
	for _, l := range f.lostEdges() {
		f.lostRouter(l.ID, "edge router", l.Since)
	}
}

func (f *finding) lostRouter(id, what string, since time.Time) {
	if f.revoked(id) || f.revoked(f.Router.ID) {
		return // cut off on purpose
	}
	p := measure.Problem{
		Kind: measure.LostRouter, Critical: true, Type: "router.node", Entity: "router.node/" + id, Name: id, Since: since, Cause: routerCause(id),
		Text:   what + " " + id + " is lost: it cannot be reached, and did not shut down cleanly",
		Advice: "Restart it on its machine, or take it off the list of lost routers", Command: "sluice manage forget " + measure.Argument(id),
	}
	f.addForMesh(p) // every router is told to forget it
}

func (f *finding) uplink() {
	if f.Agent == nil || f.Agent.Status().Usable {
		return
	}
	if since := f.began(measure.NoUplink, f.Router.ID, 0); f.now.Sub(since) >= stuckAfter {
		f.add(measure.Problem{
			Kind: measure.NoUplink, Type: "router", Entity: f.Router.ID, Name: f.Router.ID, Since: since, Cause: uplinkCause(f.Router.ID),
			Text:   "edge router " + f.Router.ID + " has no connection to an interior router, and reaches only its own clients",
			Advice: "See why its connectors fail", Command: "sluice stat connectors",
		})
	}
}

func (f *finding) memory(waiting int, most []Hoarder) {
	if waiting == 0 {
		return
	}
	p := measure.Problem{
		Kind: measure.ShortMemory, Type: "router", Entity: f.Router.ID, Name: f.Router.ID,
		Text:   fmt.Sprintf("router %s is short of memory, so it is throttling %s", f.Router.ID, number(waiting, "connection")),
		Advice: "See which clients use the most, and which receivers they wait for", Command: "sluice stat memory",
	}
	for _, h := range most {
		p.Peers = append(p.Peers, h.Peer)
	}
	p.Text += ". Most is used by " + most[0].String()
	p.Since = f.began(p.Kind, p.Name, 0)
	f.add(p)
}

func (f *finding) revoked(site string) bool { return f.Revoked != nil && f.Revoked(site) }

// certificates is called with looking held.
func (f *finding) certificates(list []measure.Certificate) {
	if f.ListenerFailures != nil && !f.revoked(f.Router.ID) {
		f.ListenerFailures(f.clientListener)
	}
	for _, c := range list {
		if c.Automatic && f.revoked(f.Router.ID) {
			f.add(measure.Problem{
				Kind: measure.CertificateEnds, Critical: true, Type: "sslProfile", Entity: c.Profile, Name: c.Profile, Since: f.began(measure.CertificateEnds, c.Profile, 0),
				Text:   "site " + f.Router.ID + " has been revoked, so the other routers refuse its certificate",
				Advice: "Stop this router, or invite the site again and join in an empty directory. See the certificate", Command: "sluice stat certificates",
			})
			continue
		}
		left := c.NotAfter.Sub(f.now)
		if !c.Overdue && (c.Automatic || left >= certificateSoon) {
			continue
		}
		since, advice := c.NotAfter.Add(-certificateSoon), "Replace the file "+c.File+", and check that the router uses the new one"
		if c.Overdue {
			since, advice = f.began(measure.CertificateEnds, c.Profile, 0), "Renewal is failing. Start the router that holds the mesh's CA, or see this router's log"
		}
		text := "expires in " + number(int(left/(24*time.Hour)), "day")
		switch {
		case left <= 0:
			text = "has expired"
		case left < 24*time.Hour:
			text = "expires in " + number(int(left/time.Hour), "hour")
		}
		f.add(measure.Problem{
			Kind: measure.CertificateEnds, Critical: left <= 0, Type: "sslProfile", Entity: c.Profile, Name: c.Profile, Since: since,
			Text:   fmt.Sprintf("the certificate of sslProfile %q at router %s %s, on %s", c.Profile, f.Router.ID, text, c.NotAfter.UTC().Format("2 January 2006 15:04 UTC")),
			Advice: advice, Command: "sluice stat ssl-profiles" + named(c.Profile),
		})
	}
}

func (f *finding) connector(c *management.Connector) {
	action, failure, module := "connect to", c.Failure, "CONN_MGR"
	if failure == "" {
		action, failure, module = "exchange the mesh's CRL with", c.CRLFailure, "SERVER"
	}
	if failure == "" {
		return
	}
	name, key, to := c.Name, c.Name, c.Address()
	if name == "" {
		name, key = config.Unnamed("connector", c.Host, c.Port), to
	} else {
		to += fmt.Sprintf(" (connector %q)", name)
	}
	cause := ""
	if c.Role.BetweenRouters() && c.Failure != "" && peerAbsent(c) {
		if f.inMaintenance(name) {
			return
		}
		if len(c.PeerIDs) == 1 {
			cause = routerCause(cmp.Or(c.RemoteContainer, c.PeerIDs[0]))
		} else if c.RemoteContainer != "" {
			cause = routerCause(c.RemoteContainer)
		}
	}
	f.add(measure.Problem{
		Kind: measure.FailingConnector, Cause: cause, Type: "connector", Entity: name, Name: key, Peers: []string{c.Address()}, Since: f.began(measure.FailingConnector, key, 0),
		Text:   fmt.Sprintf("router %s cannot %s %s: %s", f.Router.ID, action, to, failure),
		Advice: "See its attempts", Command: "sluice stat log " + module,
	})
}

func (f *finding) autoLink(l *config.AutoLink, id uint64, failure string) {
	f.add(measure.Problem{
		Kind: measure.FailingAutoLink, Type: "router.config.autoLink", Entity: fmt.Sprint(id), Name: l.Address, Key: fmt.Sprint(id), Since: f.began(measure.FailingAutoLink, fmt.Sprint(id), 0),
		Text:   fmt.Sprintf("the broker refuses the auto-link of router %s for address %q: %s", f.Router.ID, l.Address, cmp.Or(failure, "it gives no reason")),
		Advice: "See all auto-links", Command: "sluice stat auto-links",
	})
}

// A receiver is what the links of one connection keep waiting.
type receiver struct {
	skipped   bool // it has exceeded the patience of an address
	missed    uint64
	conn      *Connection
	since     time.Time
	waits     string
	key       string // of the address that has waited for longest
	links     int
	unsettled int
	routed    bool     // the link that has waited for longest
	answers   bool     // some of its messages
	explains  []string // the backlogs of its addresses
}

// maxExplained is how many addresses a stuck receiver answers for.
const maxExplained = 16

// links finds clients that do not go on with their messages, and returns them by connection.
func (f *finding) links() map[uint64]*receiver {
	age := time.Duration(f.stuck.age.Load())
	stuck := make(map[uint64]*receiver)
	for _, k := range f.seen.active {
		// What a router waits for is told by the router that has the receiver.
		is, waits, since := k.stuck(age, f.now)
		missed, skipped := f.skipped(k)
		if skipped && !is {
			is, since = true, f.began(measure.StuckReceiver, fmt.Sprint("skipped/", k.id), 0)
		}
		if !is || k.conn.Peer().Class() != links.Endpoint {
			continue
		}
		r := stuck[k.conn.ID]
		if r == nil {
			r = &receiver{conn: k.conn, since: f.now}
			stuck[k.conn.ID] = r
		}
		if r.links++; len(r.explains) < maxExplained {
			r.explains = append(r.explains, backlogCause(addressText(k.key())))
			if p := f.paces[k.link]; p != nil && p.topic != "" {
				r.explains = append(r.explains, backlogCause(p.topic))
			}
		}
		if skipped {
			r.skipped, r.missed = true, r.missed+missed
		}
		r.unsettled += k.tally.Deliveries
		r.answers = r.answers || f.now.Sub(k.answered) < age
		if since.Before(r.since) || r.key == "" {
			r.since, r.waits, r.key, r.routed = since, waits, k.key(), k.other != nil
		}
	}
	all := make([]*receiver, 0, len(stuck))
	for _, r := range stuck {
		all = append(all, r)
	}
	slices.SortFunc(all, func(a, b *receiver) int { return a.since.Compare(b.since) })
	for i, r := range all {
		if i == mostProblems {
			f.others(measure.StuckReceiver, len(all)-i, r.since, "other clients keep messages waiting at router "+f.Router.ID, "sluice stat links --stuck")
			break
		}
		f.receiver(r)
	}
	return stuck
}

func (f *finding) receiver(r *receiver) {
	id, from := cmp.Or(r.conn.container(), r.conn.Host), addressText(r.key)
	who, at := told(id)+r.conn.origin(), strconv.Quote(told(from))
	if r.links > 1 {
		at += " and " + number(r.links-1, "other address")
	}
	them := "them"
	if r.unsettled == 1 {
		them = "it"
	}
	var text string
	switch {
	case r.skipped:
		text = fmt.Sprintf("%s is too slow for %s, so it is skipped and has missed %s", who, at, number(int(r.missed), "message"))
	case r.waits == forOutcome && r.answers:
		text = fmt.Sprintf("%s has not settled a message from %s, although it settles others", who, at)
	case r.waits == forOutcome:
		text = fmt.Sprintf("%s has %s from %s and does not settle %s", who, number(r.unsettled, "message"), at, them)
	case r.waits == forSocket:
		text = fmt.Sprintf("%s does not read its messages from %s", who, at)
	case r.waits == forWindow:
		text = fmt.Sprintf("%s takes no more messages from %s, because its session window is full", who, at)
	default:
		text = fmt.Sprintf("%s gives no credit, so messages from %s have to wait for it", who, at)
	}
	p := measure.Problem{
		Kind: measure.StuckReceiver, Type: "connection", Entity: fmt.Sprint(r.conn.ID), Name: from, Key: fmt.Sprintf("C%d", r.conn.ID), Peers: []string{told(id)}, Since: r.since,
		Explains: r.explains, Text: text, Advice: "Close its connection", Command: fmt.Sprintf("sluice manage close %d", r.conn.ID),
	}
	if r.conn.Role == config.RoleRouteContainer { // it would be connected again, and its queue as full
		p.Type, p.Entity = "router.address", r.key
		p.Advice, p.Command = "Check whether its queue at this broker is full. See the links to it", "sluice stat auto-links"
		if r.routed {
			p.Command = "sluice stat links --stuck"
		}
	}
	f.add(p)
}

// An idle address is one whose senders wait.
type idle struct {
	kind             measure.ProblemKind
	key, name        string
	since            time.Time
	senders, waiting int
	broker           string // that takes no more, where links are routed to one
}

func (f *finding) idle(a *idle) *measure.Problem {
	p := &measure.Problem{Kind: a.kind, Type: "router.address", Entity: a.key, Name: a.name, Key: a.key, Since: a.since}
	wait := " " + verb(a.senders, "wait")
	if a.broker != "" {
		p.Text = fmt.Sprintf("%s takes no more messages for %q, and %s at router %s", told(a.broker), told(a.name), number(a.senders, "sender")+wait, f.Router.ID)
		p.Advice, p.Command = "Check whether the queue is full. See the links that wait", "sluice stat links --stuck"+named(a.name)+f.at()
		return p
	}
	if a.kind == measure.FullAddress {
		p.Cause = backlogCause(a.name)
		p.Text = fmt.Sprintf("address %q is full: %s wait at router %s, and senders get no credit", told(a.name), number(a.waiting, "message"), f.Router.ID)
		if a.senders == 0 {
			p.Text += ". That includes those to its topic or exchange, and new anonymous links of users who have left messages there"
		}
		p.Advice, p.Command = "See which receivers are slow", "sluice stat links --stuck"+named(a.name)+f.at()
		return p
	}
	for _, l := range f.autoLinks {
		if !l.In && l.Address == a.name && l.Oper != "active" {
			p.Text = fmt.Sprintf("address %q has no link to its queue, and %s at router %s", told(a.name), number(a.senders, "sender")+wait, f.Router.ID)
			p.Advice, p.Command = "See whether its broker is connected", "sluice stat auto-links"+f.at()
			return p
		}
	}
	f.explainNoReceivers(p, a)
	return p
}

// addresses finds those whose senders wait: for anybody who receives, or for receivers that do not keep up.
func (f *finding) addresses() {
	var all []idle
	f.Shared.Table.Active(func(a *forward.Address) {
		gate := a.Gate()
		if gate == links.GateOpen {
			return
		}
		name, ok := address.ParseKey(a.Key)
		v := a.Measure()
		if !ok || name.Class != address.Mobile || v.Service || v.Producers == 0 && gate != links.GateFull {
			return
		}
		if gate == links.GateClosed && (a.Takes() || name.Phase == address.PhaseFallback || onlyPublishers(a)) {
			return // senders wait only if neither an address nor its fallback has a receiver
		}
		kind, events, grace := measure.NoReceivers, uint64(0), stuckAfter
		if gate == links.GateFull {
			// It is full now and then wherever senders are faster than receivers.
			kind, events, grace = measure.FullAddress, a.Stats.GateClosed.Load(), max(time.Duration(f.stuck.age.Load()), stuckAfter)
		}
		if since := f.began(kind, a.Key, events); f.now.Sub(since) >= grace {
			all = append(all, idle{kind: kind, key: a.Key, name: addressText(a.Key), since: since, senders: v.Producers, waiting: v.Waiting})
		}
	})
	if all = append(f.ours(all), f.routed()...); len(all) == 0 {
		return
	}
	slices.SortFunc(all, func(a, b idle) int { return cmp.Or(a.since.Compare(b.since), cmp.Compare(a.key, b.key)) })
	wanted, count := make(map[string]*measure.Problem), make(map[measure.ProblemKind]int)
	rest := make(map[measure.ProblemKind]time.Time)
	for i := range all {
		a := &all[i]
		if count[a.kind]++; count[a.kind] <= mostProblems {
			wanted[a.key] = f.idle(a)
		} else if rest[a.kind].IsZero() {
			rest[a.kind] = a.since
		}
	}
	f.others(measure.NoReceivers, count[measure.NoReceivers]-mostProblems, rest[measure.NoReceivers], "other addresses have no receiver, and their senders wait at router "+f.Router.ID, "sluice stat addresses")
	f.others(measure.FullAddress, count[measure.FullAddress]-mostProblems, rest[measure.FullAddress], "other addresses are full at router "+f.Router.ID, "sluice stat addresses")
	for _, k := range f.seen.active {
		p := wanted[k.address]
		if !k.in || p == nil || len(p.Peers) >= maxPeers {
			continue
		}
		if name := k.conn.name(); !slices.Contains(p.Peers, name) {
			p.Peers = append(p.Peers, name)
		}
	}
	for _, p := range wanted {
		slices.Sort(p.Peers)
		f.addForMesh(*p)
	}
}

// routed finds the addresses of brokers whose senders have got no credit for long.
func (f *finding) routed() (all []idle) {
	age, at := max(time.Duration(f.stuck.age.Load()), stuckAfter), make(map[string]int)
	for _, k := range f.seen.active {
		if !k.in || k.other == nil || k.waits != forCredit || f.now.Sub(k.since) < age || k.conn.Peer().Class() != links.Endpoint {
			continue
		}
		key := k.address
		i, known := at[key]
		if !known {
			i = len(all)
			at[key] = i
			all = append(all, idle{kind: measure.FullAddress, key: key, name: addressText(key), since: k.since, broker: "the broker"})
			if other := f.seen.links[k.other]; other != nil {
				if all[i].broker = other.conn.name(); other.conn.Role == config.RoleRouteContainer {
					all[i].broker = "broker " + all[i].broker
				}
			}
		}
		all[i].senders++
		if k.since.Before(all[i].since) {
			all[i].since = k.since
		}
	}
	return all
}

// ours leaves out who may wait while nobody receives: queues of brokers, which keep their messages, and edge routers that tell of
// their clients themselves.
func (f *finding) ours(all []idle) []idle {
	if len(all) == 0 {
		return nil
	}
	others := make(map[string]int)
	for _, k := range f.seen.active {
		if !k.in || k.other != nil {
			continue
		}
		if e, is := k.conn.Peer().(interface{ Tells() bool }); k.conn.Role == config.RoleRouteContainer || k.conn.Role == config.RoleEdge && is && e.Tells() {
			others[k.address]++
		}
	}
	for i := range all {
		all[i].senders -= others[all[i].key]
	}
	return slices.DeleteFunc(all, func(a idle) bool { return a.kind == measure.NoReceivers && a.senders <= 0 })
}

func (f *finding) brokerLimits() {
	for _, r := range f.Shared.Routes.Pools.Refusals() {
		id := fmt.Sprint(r.Broker.Connection)
		f.add(measure.Problem{
			Kind: measure.BrokerLimit, Type: "connection", Entity: id, Name: told(r.Broker.ID), Key: "C" + id, Peers: []string{r.Broker.ID}, Since: r.First,
			Text:   fmt.Sprintf("router %s could not attach %s to %s", f.Router.ID, number(r.Links, "link"), r.Reason),
			Advice: "Raise the limit. See the connections to the broker", Command: "sluice stat connections",
		})
	}
}

func (f *finding) logins() {
	for _, r := range f.refusals(f.now) {
		if r.onlyUnanswered() && r.times < minUnanswered {
			continue
		}
		f.add(measure.Problem{
			Kind: measure.RefusedLogin, Type: "listener", Name: r.user, Key: r.user + "@" + r.host, Peers: []string{r.host}, Since: r.first,
			Text:   fmt.Sprintf("router %s has refused %s of %s from %s: %s", f.Router.ID, number(r.times, "login"), cmp.Or(r.user, "a client"), r.host, r.why),
			Advice: "See the attempts", Command: "sluice stat log SERVER",
		})
	}
}

// named is a name as the pattern of a command; nothing if it cannot be typed, or nobody would.
func named(name string) string {
	if !measure.Typeable(name) || len(name) > maxTold {
		return ""
	}
	return " " + measure.Argument(name)
}

// number returns "1 message" and "2 messages".
func number(n int, thing string) string {
	switch {
	case n == 1:
		return "1 " + thing
	case strings.HasSuffix(thing, "s"):
		return fmt.Sprintf("%d %ses", n, thing)
	}
	return fmt.Sprintf("%d %ss", n, thing)
}
