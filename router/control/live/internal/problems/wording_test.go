package problems

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"sluice/router/address"
	"sluice/router/address/subscription"
	"sluice/router/control/config"
	"sluice/router/control/enroll"
	"sluice/router/control/live/internal/failures"
	"sluice/router/control/live/internal/refusals"
	"sluice/router/control/management"
	"sluice/router/control/measure"
	"sluice/router/control/mesh/omitted"
	"sluice/router/control/tlsprofile"
	"sluice/router/forward/quota"
	"sluice/router/peer/drift"
)

var update = flag.Bool("update", false, "write the files in testdata")

// servedDirectory adds receivers and a link route to directory.
type servedDirectory struct{ directory }

func (*servedDirectory) HasReceivers(name string) bool {
	return name == "served" || name == "queue://prefixed"
}
func (*servedDirectory) LinkRouted(name string) bool { return name == "routed" }

var (
	app    = &Peer{ID: 7, Container: "app", Name: "app", Host: "10.0.0.1:99", User: "bob"}
	worker = &Peer{ID: 3, Container: "worker", Name: "worker", Host: "10.0.0.2:99"}
	peerB  = &Peer{ID: 8, Container: "B", Name: "router B", Router: true}
	mq     = &Peer{ID: 9, Container: "mq", Name: "mq", Host: "10.0.0.3:5672", Broker: true}

	sharedKey = "M0" + (&subscription.Spec{Address: "t/*", Share: "pool"}).Name()
)

func ago(seconds int) time.Time { return start.Add(-time.Duration(seconds) * time.Second) }

// A situation is a snapshot of router A that holds for a minute. The router is an interior one unless Mode says otherwise.
type situation struct {
	name string
	Snapshot
}

// wantWording compares all fields of the situations' problems with a file in testdata. Times are relative to the first
// snapshot, and a problem that is missing from that snapshot is marked as delayed.
func wantWording(t *testing.T, file string, situations ...situation) {
	t.Helper()
	var b strings.Builder
	for _, c := range situations {
		var tracker Tracker
		problemsAfter := func(d time.Duration) []measure.Problem {
			s := after(d, c.Snapshot)
			if s.Directory = new(servedDirectory); c.Mode != "" {
				s.Mode = c.Mode
			}
			return tracker.Update(s)
		}
		first := problemsAfter(0)
		fmt.Fprintf(&b, "# %s\n", c.name)
		for _, p := range problemsAfter(time.Minute) {
			b.WriteString(p.ID())
			if !slices.ContainsFunc(first, func(f measure.Problem) bool { return f.ID() == p.ID() }) {
				b.WriteString(" (delayed)")
			}
			fmt.Fprintf(&b, "%s\n\t%s | %s | %s | %s\n", facts(p), p.Heading, p.Text, p.Advice, p.Command)
		}
	}
	path := filepath.Join("testdata", file)
	if *update {
		if err := os.WriteFile(path, []byte(b.String()), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	want, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	if string(want) != b.String() {
		t.Errorf("%s differs; -update writes it (-want +got):\n%s", path, cmp.Diff(strings.Split(string(want), "\n"), strings.Split(b.String(), "\n")))
	}
}

// facts lists the fields of a problem that are set, other than its ID and its prose.
func facts(p measure.Problem) (text string) {
	p.Kind, p.Key, p.Heading, p.Text, p.Advice, p.Command = "", "", "", "", "", ""
	for field, v := range reflect.ValueOf(p).Fields() {
		if v.IsZero() {
			continue
		}
		value := v.Interface()
		if at, ok := value.(time.Time); ok {
			value = at.Sub(start)
		}
		text += fmt.Sprintf(" %s=%v", field.Name, value)
	}
	return text
}

func TestWordingAboutTheRouter(t *testing.T) {
	expiry := func(profile, part string, left time.Duration) tlsprofile.Expiry {
		return tlsprofile.Expiry{Profile: profile, Part: part, What: "the " + part + " certificate", Advice: "Renew it", Notice: ago(60), End: start.Add(left)}
	}
	heaviest := quota.Culprit{Owner: quota.Owner{Container: "app", User: "bob"}, Links: 4, Held: 4, UserHeld: 4, Connections: 1}
	tenant := quota.Culprit{Owner: quota.Owner{Container: "E", User: "eve", Tenant: "acme/", Edge: true}, Links: 4, Held: 4, UserHeld: 9, Connections: 2}
	early := []tlsprofile.Expiry{{Profile: "mesh", Part: "own", Notice: start.Add(300 * day), End: start.Add(365 * day)}}
	wantWording(t, "router.txt",
		situation{"faults of the process", Snapshot{
			Crash:         &measure.Crash{Time: ago(3600), Found: ago(60), Cause: "nil map", File: "crash.txt"},
			FailedReload:  &FailedReload{Since: ago(5), Why: "line 1\nline 2"},
			Unconfined:    &config.Problem{Text: "a tenant can leave"},
			IgnoredVhosts: &config.Problem{Text: "enableVhostPolicy is not set"},
			Memory:        Memory{Throttled: 2, Peers: []string{"app"}, Heaviest: "app (5 MiB)"},
			JobOwners:     []JobOwner{{User: "bob", Bytes: 3 << 19}, {Tenant: "acme/", User: "eve", Bytes: 4 << 20}},
			UnsavedCRL:    true,
		}},
		situation{"an old crash", Snapshot{Crash: &measure.Crash{Found: start.Add(-day)}}},
		situation{"certificates", Snapshot{
			Listeners: []ListenerFailure{{"front", "has no key", "Add the key", true}, {"back", "is old", "Replace it", false}},
			Certificates: []measure.Certificate{
				{Profile: "failing", Overdue: true, Failure: "the CA is down"}, {Profile: "overdue", Overdue: true},
			},
			Expiries: []tlsprofile.Expiry{
				expiry("days", "own", 50*time.Hour), expiry("hours", "ca", 330*time.Minute), expiry("soon", "cross", 30*time.Minute),
				expiry("over", "own", 0), expiry("failing", "own", 50*time.Hour), expiry("overdue", "own", 50*time.Hour),
			},
			OverdueClients: []enroll.Site{{Name: "till", Expires: start.Add(day)}, {Name: "kiosk", Expires: ago(60)}},
		}},
		situation{"a revoked site", Snapshot{Revoked: true, Expiries: early, Certificates: []measure.Certificate{{Profile: "mesh", Automatic: true}}}},
		situation{"a clock that is behind", Snapshot{
			Expiries: early, Certificates: []measure.Certificate{{Profile: "mesh", Automatic: true, NotBefore: start.Add(day)}},
			Sites: []Site{{ID: "B", Reachable: true}, {ID: "C", Seen: true, Since: start}},
		}},
		situation{"full routing tables", Snapshot{Omitted: []omitted.Group{
			{Kind: omitted.LocalAddresses, Count: 2, Limit: "10 addresses", Oldest: "M0q"},
			{Kind: omitted.LocalAddresses, Count: 1, Limit: "1 MiB", Oldest: address.Address{Class: address.Edge, Text: "E"}.Key()},
			{Kind: omitted.RemoteAddresses, Count: 3, Limit: "10 addresses", Router: "B"},
			{Kind: omitted.RemoteAddresses, Count: 3, Limit: "1 MiB", Router: "C", Memory: true},
			{Kind: omitted.RoutingMessages, Count: 4, Limit: "1 MiB", Router: "B"},
			{Kind: omitted.LocalSummaries, Count: 5, Limit: "1 MiB"},
			{Kind: omitted.RemoteSummaries, Count: 6, Limit: "1 MiB"},
		}}},
		situation{"quotas", Snapshot{UplinkShortage: UplinkShortage{Links: 1, Reason: "it is full"}, Shortages: []quota.Shortage{
			{Total: quota.Addresses, Limit: 10, Refused: 1, Culprit: heaviest},
			{Total: quota.MeshAddresses, Limit: 20, Refused: 2},
			{Total: quota.Subscriptions, Limit: 30, Refused: 3, Culprit: tenant},
		}}},
		situation{"a full uplink", Snapshot{Mode: config.EdgeMode, UplinkShortage: UplinkShortage{2, "it is full", heaviest}}},
	)
}

func TestWordingAboutNeighbours(t *testing.T) {
	connector := func(name string, role config.Role, failure, container string, ids ...string) management.Connector {
		return management.Connector{
			Connector: config.Connector{Name: name, Host: "peer", Port: "5672", Role: role, PeerIDs: ids},
			Failure:   failure, RemoteContainer: container,
		}
	}
	const down, inter = "connection refused", config.RoleInterRouter
	noCRL, unresolved := connector("crl", inter, "", "B"), connector("unresolved", inter, "lookup failed", "B")
	noCRL.CRLFailure, noCRL.NoSuchHost, unresolved.NoSuchHost = "it is too large", true, true
	thrice := []time.Time{ago(30), ago(20), ago(10)}
	difference := func(kind, name, part, attribute, local, remote string) drift.Difference {
		return drift.Difference{Key: drift.Key{Kind: kind, Name: name, Part: part}, Attribute: attribute, Local: local, Remote: remote}
	}
	refused := func(kind, id string, last time.Time) refusals.Row {
		return refusals.Row{Unresolved: 1, Refusal: measure.Refusal{Kind: kind, Container: id, Rule: "peerIds", Reason: "not listed", Last: last}}
	}
	wantWording(t, "neighbours.txt",
		situation{"lost routers", Snapshot{
			Waiting: 2, Lost: []LostRouter{{ID: "B", Since: ago(9)}, {ID: "E", Edge: true, Since: ago(8)}},
			Sites: []Site{{ID: "B", Since: ago(60)}, {ID: "C", Since: ago(5)}},
		}},
		situation{"connectors", Snapshot{Stopped: map[string]time.Time{"stopped": start}, Connectors: []management.Connector{
			connector("fine", inter, "", "B"), connector("stopped", inter, down, "B"), connector("known", inter, down, "B"),
			connector("expected", inter, down, "", "C"), connector("ambiguous", inter, down, "", "C", "D"),
			connector("tls", inter, "bad certificate", "B"), connector("", config.RoleRouteContainer, down, "mq"), noCRL, unresolved,
		}}},
		situation{"brokers and interruptions", Snapshot{
			AutoLinks: []management.AutoLink{
				{ID: 1, AutoLink: config.AutoLink{Address: "fine"}, Oper: "active"},
				{ID: 2, AutoLink: config.AutoLink{Address: "q"}, Oper: "failed", LastError: "no such queue"},
			},
			BrokerLimits:  []BrokerLimit{{Broker: "mq", Connection: 9, Links: 2, Reason: "mq, which allows 10 links", Since: ago(7)}},
			Interruptions: map[string]Interruptions{"B": {true, thrice, "timeout"}, "mq": {false, thrice, "reset"}},
			WithoutTopics: []string{"Old"},
		}},
		situation{"only one site is refused", Snapshot{
			Sites: []Site{{ID: "B", Since: ago(60)}, {ID: "C", Seen: true, Since: ago(600)}},
			Refusals: []refusals.Row{
				refused(measure.LinkRefusal, "C", start), refused(measure.SiteRefusal, "C", ago(120)), refused(measure.SiteRefusal, "B", start),
			},
		}},
		situation{"an isolated site", Snapshot{Waiting: 1, Sites: []Site{{ID: "B", Since: ago(60)}, {ID: "C", Since: ago(50)}}}},
		situation{"outdated sites", Snapshot{
			Document: enroll.DocumentStatus{Version: 4, Newest: 4, Failure: "a user is invalid", Since: start.Add(time.Second)},
			Lagging: []enroll.LaggingSite{
				{SiteAnswer: enroll.SiteAnswer{Site: "B"}, Expected: 4, Since: ago(9)},
				{SiteAnswer: enroll.SiteAnswer{Site: "C", Reach: enroll.TooOld}, Expected: 4, Since: ago(8)},
			},
		}},
		situation{"drift", Snapshot{Drift: map[drift.Difference][]string{
			difference(drift.Address, drift.Default, "", "", "balanced", "closest"):       {"B"},
			difference(drift.Address, "q/#", "", "", "multicast", "balanced"):             {"B", "C", "D"},
			difference(drift.Address, "q/#", "", "priority", "1", ""):                     {"B"},
			difference(drift.LinkRoute, "r/#", "in", "", drift.Present, ""):               {"B"},
			difference(drift.Policy, "", "", "defaultVhost", "", "v"):                     {"B"},
			difference(drift.Vhost, "v", "", "", "", drift.Present):                       {"B"},
			difference(drift.Vhost, "w", "g", "users", drift.Digest("a"), drift.Digest()): {"B"},
		}}},
	)
}

func TestWordingAboutRefusals(t *testing.T) {
	row := func(r measure.Refusal, count uint64, first, last int) refusals.Row {
		r.Count, r.Since, r.Last = count, ago(first), ago(last)
		if !r.Others {
			r.Host = "10.0.0.1"
		}
		return refusals.Row{Refusal: r, Unresolved: count, UnresolvedSince: r.Since}
	}
	type refusal = measure.Refusal
	link := func(user, name string) refusal {
		return refusal{Kind: measure.LinkRefusal, Vhost: "v", Rule: "sources", Reason: "not allowed", User: user, Container: user, Address: name, Receiver: true}
	}
	rows := func(list ...refusals.Row) Snapshot { return Snapshot{Refusals: list} }
	overflow := row(refusal{Kind: measure.LinkRefusal, Vhost: "v", Rule: "sources", Others: true}, 9, 2, 1)
	secondClient, resolved := link("bob", "b"), row(link("bob", "a"), 5, 30, 1)
	secondClient.Container, resolved.Unresolved = "second", 0
	wantWording(t, "refusals.txt",
		situation{"closed connections", rows(
			row(refusal{Kind: measure.ConnectionRefusal, Rule: refusals.Eviction, User: "bob", Reason: "it held 9 MiB"}, 3, 30, 1),
			row(refusal{Kind: measure.ConnectionRefusal, Rule: refusals.Eviction, Others: true, Reason: "it held 8 MiB"}, 1, 9, 9),
			row(refusal{Kind: measure.LinkRefusal, Rule: refusals.Eviction, User: "eve"}, 1, 9, 9),
			row(refusal{Kind: measure.ConnectionRefusal, Rule: measure.IdleRule, Address: "q", Reason: "earlier"}, 3, 40, 20),
			row(refusal{Kind: measure.ConnectionRefusal, Rule: measure.IdleRule, Address: "q", Reason: "later"}, 1, 5, 5),
		)},
		situation{"logins", rows(
			row(refusal{AtLogin: true, Rule: refusals.Authentication, User: "bob", Reason: "wrong password"}, 1, 9, 9),
			row(refusal{AtLogin: true, Rule: refusals.Mechanisms, User: "bob", Reason: "no mechanism"}, 1, 5, 5),
			row(refusal{AtLogin: true, Rule: refusals.Authentication, Others: true, Reason: "wrong password"}, 4, 30, 1),
		)},
		situation{"one burst of one client", rows(overflow, row(link("bob", "a"), 1, 2, 2), row(link("bob", "b"), 1, 1, 1))},
		situation{"bursts of two clients", rows(overflow, row(link("bob", "a"), 1, 2, 2), row(secondClient, 1, 1, 1))},
		situation{"a quick retry loop", rows(row(link("bob", "a"), 10, 2, 1))},
		situation{"few quick retries", rows(row(link("bob", "a"), 9, 2, 1))},
		situation{"resolved refusals", rows(resolved)},
		situation{"many users", rows(
			row(link("ann", "a"), 3, 30, 1), row(link("bob", "b"), 1, 1, 1), row(link("cy", ""), 1, 1, 1), row(link("di", "d"), 1, 1, 1),
		)},
		situation{"sites, brokers and messages", rows(
			row(refusal{Kind: measure.SiteRefusal, Rule: "peerIds", Container: "B", Reason: "not listed"}, 3, 30, 1),
			row(refusal{Kind: measure.SiteRefusal, Rule: "token"}, 3, 29, 1),
			row(refusal{Kind: measure.LinkRefusal, Rule: "amqp:not-found", User: "bob", Address: "routed", Reason: "no queue"}, 3, 28, 1),
			row(refusal{Kind: measure.MessageRefusal, Rule: "targets", User: "bob", Address: "routed", Reason: "not allowed"}, 3, 27, 1),
		)},
	)
}

func TestWordingAboutSenders(t *testing.T) {
	unserved := func(names ...string) (list []BlockedAddress) {
		for _, name := range names {
			list = append(list, BlockedAddress{Key: "M0" + name, Senders: 1, Peers: []*Peer{app}})
		}
		return list
	}
	delivered := BlockedAddress{Key: "M0delivered", Senders: 1, DeliveredHere: true}
	refused := func(name string, receiver bool, last time.Time) refusals.Row {
		return refusals.Row{Unresolved: 1, Refusal: measure.Refusal{
			Address: name, Receiver: receiver, User: "eve", Host: "10.0.0.9", Rule: "sources", Reason: "not allowed", Last: last,
		}}
	}
	waits := func(p *Peer, key, what string, seconds int) Link {
		return Link{Peer: p, In: true, Key: key, WaitsFor: what, Since: ago(seconds)}
	}
	routed := func(l Link, to *Peer) Link { l.Routed, l.RoutedTo = true, to; return l }
	stream := func(id uint64, from *Peer, cause, key string, to *Peer, seconds int) Link {
		return Link{ID: id, Peer: from, In: true, Stream: &Stream{StreamWait: StreamWait{cause, key, to}, StalledSince: ago(seconds)}}
	}
	atLimit, atQuota := &Peer{ID: 1, Name: "limited", Overflow: 16 << 20}, &Peer{ID: 2, Name: "poor", Overflow: 2 << 20, OverflowAtQuota: true}
	denied := RefusedTarget{"not allowed", ago(2)}
	wantWording(t, "senders.txt",
		situation{"who waits", Snapshot{Mode: config.Standalone, Blocked: []BlockedAddress{
			{Key: "M0both", Senders: 5, Waiting: 3, Peers: []*Peer{worker, app, app, mq, peerB}, DurableJobs: true},
			{Key: "M0dead", Waiting: 1, DeadLetters: 1},
			{Key: "M0jobs", Waiting: 2, DeadLetters: 1},
			{Key: "M0reported", Senders: 1, Peers: []*Peer{{ReportsClients: true}}},
			{Key: "M0t/odrers", Senders: 2},
		}}},
		situation{"auto-links", Snapshot{Blocked: unserved("active", "down"), AutoLinks: []management.AutoLink{
			{AutoLink: config.AutoLink{Address: "active"}, Oper: "active"},
			{AutoLink: config.AutoLink{Address: "active", In: true}, Oper: "inactive"},
			{AutoLink: config.AutoLink{Address: "down"}, Oper: "inactive"},
		}}},
		situation{"forbidden targets", Snapshot{
			Mode: config.EdgeMode, Blocked: append(unserved("t/odrers", "recent"), delivered),
			RefusedTargets: map[string]RefusedTarget{"t/odrers": denied, "delivered": denied, "recent": {"not allowed", ago(1)}},
		}},
		situation{"no uplink", Snapshot{Mode: config.EdgeMode, NoUplink: true, Waiting: 2, Blocked: []BlockedAddress{{Key: "M0q", Waiting: 2}}}},
		situation{"omitted addresses", Snapshot{Blocked: unserved("q"), Omitted: []omitted.Group{{Kind: omitted.RemoteAddresses, Count: 1, Limit: "1 MiB", Router: "B"}}}},
		situation{"dropped lists", Snapshot{Blocked: unserved("q"), Omitted: []omitted.Group{{Kind: omitted.RoutingMessages, Count: 1, Limit: "1 MiB"}}}},
		situation{"refused receivers", Snapshot{Blocked: append(unserved("q", "unrelated"), delivered), Refusals: []refusals.Row{
			refused("q", true, start), refused("delivered", true, start), refused("unrelated", false, start), refused("unrelated", true, ago(120)),
		}}},
		situation{"full addresses", Snapshot{Blocked: []BlockedAddress{
			{Key: "M0q", Full: true, Senders: 1, Waiting: 500, Peers: []*Peer{app}}, {Key: "M0a\tb", Full: true, Waiting: 9},
		}}},
		situation{"full queues of brokers", Snapshot{Links: []Link{
			routed(waits(app, "M0a", ForCredit, 30), mq), routed(waits(worker, "M0a", ForCredit, 50), mq),
			routed(waits(app, "M0b", ForCredit, 10), nil), routed(waits(app, "M0c", ForCredit, 40), peerB),
			routed(waits(peerB, "M0upstream", ForCredit, 40), mq), routed(waits(app, "M0working", ForOutcome, 40), mq),
			waits(app, "M0unrouted", ForCredit, 40),
		}}},
		situation{"limits of sessions and links", Snapshot{Links: []Link{
			waits(atLimit, "M0b", ForWindow, 40), waits(atLimit, "M0a", ForWindow, 50), waits(atQuota, "M0c", ForWindow, 45),
			{Peer: worker, Key: "M0outgoing", WaitsFor: ForWindow, Since: ago(40)},
			{ID: 12, Peer: app, In: true, Key: "M0q", UnsettledLimit: 250},
		}}},
		situation{"dominant senders", Snapshot{DominantSenders: []DominantSender{
			{ID: "a", Key: "M0q", Peer: app, Since: ago(60), Rate: 240, InFlight: 250, Total: 262},
			{ID: "b", Peer: worker, Since: ago(40), Rate: 20, Limit: 200, InFlight: 250, Total: 250},
			{ID: "c", Key: "M0burst", Peer: worker, Since: ago(10), Rate: 0.5, InFlight: 1, Total: 1},
		}}},
		situation{"streams", Snapshot{Blocked: []BlockedAddress{{Key: "M0unserved"}}, Links: []Link{
			stream(1, app, "credit", "M0q", worker, 40), stream(2, app, "credit", "M0q", worker, 50),
			stream(3, app, "order", "M0m", nil, 30), stream(4, peerB, "order", "M0upstream", nil, 30),
			stream(5, peerB, "slow-receiver", "", worker, 20), stream(6, app, "credit", "M0unserved", nil, 20),
			stream(7, app, "memory", "M0q", nil, 20),
		}}},
	)
}

func TestWordingAboutReceivers(t *testing.T) {
	stuck := func(id uint64, key string, k Stuck) Link {
		k.Since = ago(60 - int(id))
		return Link{Peer: &Peer{ID: id, Container: "app", Host: "10.0.0.1:99"}, Key: key, Stuck: &k}
	}
	mostlyFailed := func(name string, connection uint64) failures.Report {
		return failedAtReceiver(name, connection, 6, failures.Party{User: "bob", Container: "app", Outcome: "released"})
	}
	wantWording(t, "receivers.txt",
		situation{"stuck receivers", Snapshot{Links: []Link{
			stuck(1, "M0q", Stuck{WaitsFor: ForCredit}), stuck(2, "M0q", Stuck{WaitsFor: ForSocket}),
			stuck(3, "M0q", Stuck{WaitsFor: ForWindow}), stuck(4, "M0q", Stuck{WaitsFor: ForOutcome, Settles: true, TimedOut: true}),
			stuck(5, "M0q", Stuck{WaitsFor: ForOutcome, Unsettled: 1, TimedOut: true, MessageID: "job-1", MayWork: true}),
			stuck(6, sharedKey, Stuck{Skipped: true, Missed: 12, Topic: "t/a"}),
			{Peer: app, Key: "M0later", Stuck: &Stuck{WaitsFor: ForCredit, Since: ago(40), Unsettled: 1}},
			{Peer: app, Key: "M0later", Stuck: &Stuck{WaitsFor: ForCredit, Since: ago(40), Unsettled: 1}},
			{Peer: app, Key: "M0oldest", Stuck: &Stuck{WaitsFor: ForOutcome, Since: ago(50), Unsettled: 2}},
			{Peer: mq, Key: "M0q", Stuck: &Stuck{WaitsFor: ForCredit, Since: ago(30)}},
		}}},
		situation{"a stuck broker behind a link route", Snapshot{Links: []Link{{Peer: mq, Key: "M0q", Routed: true, Stuck: &Stuck{Since: start}}}}},
		situation{"slow receivers", Snapshot{
			SlowSubscribers: []SlowSubscriber{
				{Key: "M0t/a", Peer: app, Since: ago(40), Rate: 9, Behind: 9}, {Key: "M0t/a", Peer: worker, Topic: "t/b", Since: ago(50), Rate: 0.4, Behind: 70},
				{Key: sharedKey, Peer: app, Shared: true, Since: ago(30), Rate: 2.6, Behind: 80},
				{Key: "M0q", Peer: app, Shared: true, Queue: true, Since: ago(20), Rate: 1, Behind: 90},
			},
			FullQuotas: []FullQuota{{Key: "M0a", Peer: app, Bytes: 8 << 20}, {Key: "M0b", Bytes: 9 << 20}},
		}},
		situation{"a worker that mostly fails is not called slow", Snapshot{
			Failing: []failures.Report{mostlyFailed("all", 0), mostlyFailed("one", app.ID), mostlyFailed("t/a", app.ID), failedAtReceiver("half", app.ID, 5, failures.Party{User: "bob", Outcome: "modified"})},
			SlowSubscribers: []SlowSubscriber{
				{Key: "M0all", Peer: app, Queue: true}, {Key: "M0one", Peer: app, Queue: true}, {Key: "M0t/a", Peer: app}, {Key: "M0half", Peer: app, Queue: true},
			},
		}},
		situation{"messages of a broker", Snapshot{
			FetchedBacklogs: []FetchedBacklog{
				{Key: "M0news", Waiting: 250, Targets: []string{"sport", "weather"}}, {Key: "M0t/a", Waiting: 1}, {Key: "M0x", Waiting: 3, Unbound: true},
			},
		}},
		situation{"topics", Snapshot{
			Mode:            config.EdgeMode,
			UnmatchedTopics: []UnmatchedTopic{{"M0t/odrers", app}},
			RefusedTopics:   []RefusedTopic{{sharedKey, "not allowed", false}, {"M0t/a", "not allowed", true}},
			FilterBacklogs: []FilterBacklog{
				{Key: "M0t/b", Owner: app}, {Key: "M0t/a", Owner: app, Others: 2}, {Key: sharedKey, Owner: worker, Skipped: true},
				{Key: "M0t/a", Owner: peerB, Remote: true, Skipped: true, Summary: true},
			},
			Losses: []Loss{
				{Key: "M0t/a", Count: 1, Cause: "expired"}, {Key: "M0t/b", Unevaluated: 2, Cause: "expired"},
				{Key: "M0t/c", Count: 6, Unevaluated: 2, Receivers: 3, Cause: "expired"}, {Key: "M0q", Count: 2, Cause: "was rejected", Jobs: true},
			},
		}},
	)
}

// failedAtReceiver reports that some of ten attempts have failed at the receiver on a connection, or at all receivers if
// the connection is 0.
func failedAtReceiver(name string, connection, failed uint64, who failures.Party) failures.Report {
	r := failures.Report{Example: name, Symptom: failures.AtReceivers, Since: ago(20 + int(connection))}
	r.Subject, r.Receiver = failures.Subject{Address: name, Link: connection, Connection: connection}, who
	r.Counts = failures.Counts{failures.Attempts: 10, failures.FailedAttempts: failed}
	return r
}

func TestWordingAboutFailingMessages(t *testing.T) {
	bob := func(outcome string) failures.Party {
		return failures.Party{User: "bob", Container: "app", Outcome: outcome}
	}
	poison, broker := failedAtReceiver("poison", 0, 4, bob("modified")), failedAtReceiver("broker", 9, 4, bob("released"))
	poison.Symptom, poison.Counts[failures.RepeatedAttempts], poison.Receiver.MessageID, broker.Broker = failures.Poison, 3, "job-1", true
	atSenders := func(name string, outcome int, who failures.Party) failures.Report {
		r := failures.Report{Example: name, Symptom: failures.AtSenders, Since: ago(20)}
		r.Address, r.Sender, r.Counts = name, who, failures.Counts{failures.Delivered: 3, failures.Modified: 1}
		r.Counts[outcome] = 6
		if r.IsGroup() {
			r.Example = "x"
		}
		return r
	}
	var nobody failures.Party
	invalid := failures.Party{User: "anonymous", Container: "app", Error: "invalid"}
	wantWording(t, "failures.txt",
		situation{"at receivers", Snapshot{Failing: []failures.Report{
			poison, broker, failedAtReceiver("lost", 1, 4, bob("lost")), failedAtReceiver("hangs", 1, 4, failures.Party{User: "bob", Outcome: "timed out"}),
			failedAtReceiver("q", 0, 6, bob("lost")), failedAtReceiver("q", 1, 4, bob("lost")), failedAtReceiver("q", 2, 8, failures.Party{User: "eve", Container: "worst", Outcome: "rejected", Error: "invalid"}),
		}}},
		situation{"at senders", Snapshot{Mode: config.Standalone, Failing: []failures.Report{
			atSenders("rejected", failures.Rejected, invalid), atSenders("expired", failures.Expired, invalid),
			atSenders("unserved", failures.Released, nobody), atSenders("served", failures.Released, nobody),
			atSenders("t/a", failures.Dropped, nobody), atSenders("prefixed", failures.Dropped, nobody),
			atSenders(failures.Replies, failures.Dropped, nobody), atSenders(failures.Unreceived, failures.Released, nobody),
		}}},
		situation{"at an edge router with forbidden targets", Snapshot{
			Mode: config.EdgeMode, RefusedTargets: map[string]RefusedTarget{"q": {Reason: "not allowed"}, "served": {Reason: "not allowed"}},
			Failing: []failures.Report{atSenders("q", failures.Released, nobody), atSenders("served", failures.Released, nobody), atSenders(failures.Replies, failures.Expired, nobody)},
		}},
	)
}

func TestWordingAboutSpelling(t *testing.T) {
	written := func(names ...string) (list []Suspect) {
		for _, name := range names {
			list = append(list, Suspect{Peer: app, Key: "M0" + name, Written: name})
		}
		return list
	}
	expects := func(name, what string, d config.Distribution, wildcard bool) Suspect {
		return Suspect{Peer: app, Key: "M0" + name, Written: name, Mismatch: Mismatch{name, what, d, wildcard}}
	}
	hint := func(key, right string) Suspect {
		return Suspect{Peer: app, Key: key, Served: true, Filter: FilterHint{`"red"`, "is a property", right, true}}
	}
	wildcard := expects("news/*", "a topic", config.Topic, true)
	wantWording(t, "spelling.txt",
		situation{"other products", Snapshot{HasTopics: true, Suspects: written(
			"topic://news", "topic://news", "topic://t/*", "/topic/t/a", "t/>", "t/+/a", "topic://t/a,t/b", "q?consumer.prefetchSize=1", "queue://q", "plain",
		)}},
		situation{"filters", Snapshot{Suspects: []Suspect{hint(sharedKey, "'red'"), hint("M0unprintable", "'\n'"), hint("M0long", strings.Repeat("x", 301))}}},
		situation{"distributions", Snapshot{
			HasTopics: true, PendingChanges: []PendingChange{{"q", "M1q", "priority"}, {"q", "M0q", "distribution"}},
			Suspects: []Suspect{expects("q", "a topic", config.Topic, false), expects("all", "copies", config.Multicast, false), wildcard},
		}},
		situation{"wildcards in a mesh without topics", Snapshot{Suspects: []Suspect{wildcard, expects("topic://news/*", "a topic", config.Topic, true)}}},
		situation{"senders that miss their receivers", Snapshot{
			Mode: config.Standalone, Suspects: append(written("sport/>"), wildcard),
			Blocked: []BlockedAddress{
				{Key: "M0news/a", Senders: 1}, {Key: "M0sport/a", Senders: 1}, {Key: "M0topic://x", Senders: 1},
				{Key: "M0queue://served", Senders: 1}, {Key: "M0queue://t/a", Senders: 1}, {Key: "M0queue://x", Senders: 1},
			},
		}},
	)
}

func TestTextsOfUnusualNames(t *testing.T) {
	long := strings.Repeat("x", MaxName+1)
	s := Snapshot{Directory: new(directory)}
	for _, c := range [][2]string{
		{Digest("abc"), "ba7816bf8f01cfea"}, // the start of SHA-256's standard example
		{causeOf("backlog", long), "backlog/" + Digest(long)},
		{withPattern("sluice stat links", long), "sluice stat links"},
		{AddressText("?"), "?"},
		{addressSection("a/b/"+long, config.Multicast), `an address section with prefix: "a/b" and distribution: multicast`},
		{addressSection("a/\xff", config.Multicast), `an address section with prefix: "a" and distribution: multicast`},
		{addressSection(long, config.Multicast), "an address section for it with distribution: multicast"},
		{s.noReceiverAdvice("t/odrers", nil), `Did you mean "t/orders", which has a receiver? Otherwise start one`},
	} {
		if c[0] != c[1] {
			t.Errorf("got %q, want %q", c[0], c[1])
		}
	}
}

func TestOnlyPlainReceiversAreHarmless(t *testing.T) {
	for l, want := range map[Suspect]bool{
		{Written: "q"}: true, {Written: "q", Mismatch: Mismatch{Expects: "a topic"}}: false, {Written: "q", Filter: FilterHint{Wrong: "w"}}: false,
	} {
		if l.Harmless() != want {
			t.Errorf("%+v: want %t", l, want)
		}
	}
}

// Of 101 problems of one rule, the summary replaces the least important, although the snapshot has that one first.
func TestSummaryReplacesTheLeastImportant(t *testing.T) {
	var s Snapshot
	for i := maxListed; i >= 0; i-- {
		name := fmt.Sprintf("n%03d", i)
		peer := &Peer{ID: uint64(i), Name: name}
		s.OverdueClients = append(s.OverdueClients, enroll.Site{Name: name, Expires: start.Add(time.Duration(i) * day)})
		s.JobOwners = append(s.JobOwners, JobOwner{User: name, Bytes: int64(1000 - i)})
		s.Links = append(s.Links, Link{ID: uint64(i), Peer: peer, UnsettledLimit: 1})
		s.FilterBacklogs = append(s.FilterBacklogs, FilterBacklog{Owner: peer})
		s.Losses = append(s.Losses, Loss{Key: "M0" + name, Count: uint64(1000 - i)})
		s.SlowSubscribers = append(s.SlowSubscribers, SlowSubscriber{Key: "M0" + name, Peer: peer})
	}
	var got []string
	for _, p := range new(Tracker).Update(after(0, s)) {
		if p.Others > 0 {
			got = append(got, p.Heading+facts(p)+": "+p.Advice+": "+p.Command)
		} else if strings.Contains(p.Text, "n100") || p.Connection == 100 {
			t.Errorf("%s is listed", p.ID())
		}
	}
	slices.Sort(got)
	var want []string
	for kind, command := range map[measure.ProblemKind]string{
		measure.CertificateEnds: "mesh list", measure.ShortMemory: "stat addresses --router A", measure.UnsettledLimit: "stat links --router A",
		measure.SlowFilters: "stat subscriptions --router A", measure.SubscriptionLoss: "stat subscriptions --router A",
		measure.SlowSubscriber: "stat links --stuck --router A",
	} {
		want = append(want, "1 more of kind "+string(kind)+" Type=router Entity=A Since=0s Others=1: See all: sluice "+command)
	}
	slices.Sort(want)
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
}
