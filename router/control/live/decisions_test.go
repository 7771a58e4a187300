package live

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"sluice/amqp/encoding"
	"sluice/amqp/messaging"
	"sluice/links"
	"sluice/router/address/subscription"
	"sluice/router/control/config"
	"sluice/router/control/live/internal/failures"
	"sluice/router/control/live/internal/problems"
	"sluice/router/control/mesh"
)

func second(n int) time.Time { return time.Unix(1_800_000_000+int64(n), 0) }

func TestHoarder_String(t *testing.T) {
	for want, h := range map[string]Hoarder{
		`p (1.5 MiB)`:                                                 {Bytes: 3 << 19},
		`p (0.0 MiB, with messages to "q")`:                           {Address: "q"},
		`p (0.0 MiB, for the slow receiver a)`:                        {For: []string{"a"}},
		`p (0.0 MiB, for the slow receivers router B, a)`:             {For: []string{"router B", "a"}},
		`p (0.0 MiB, for a slow receiver at or behind router B)`:      {For: []string{"router B"}},
		`p (0.0 MiB, for a slow receiver at or behind edge router E)`: {For: []string{"edge router E"}},
	} {
		if h.Peer = "p"; h.String() != want {
			t.Errorf("got %s, want %s", h, want)
		}
	}
}

func TestDescribe(t *testing.T) {
	full := &messaging.Message{
		Properties: &messaging.Properties{
			MessageID: uint64(7), UserID: []byte("alice"), To: "q", HasTo: true, Subject: "order", ReplyTo: "r", CorrelationID: "c",
			ContentType: "text/plain", ContentEncoding: "gzip", GroupID: "g", GroupSequence: 3, HasGroupSequence: true, ReplyToGroupID: "h",
		},
		ApplicationProperties: encoding.Map{{Key: "z", Value: true}, {Key: "a", Value: "b"}},
		Body:                  "secret",
	}
	const all, messageID = ^config.Components(0), 1
	for _, c := range []struct {
		message *messaging.Message
		wanted  config.Components
		want    string
	}{
		{full, all, "message-id=7, user-id='alice', to='q', subject='order', reply-to='r', correlation-id='c', content-type='text/plain', " +
			"content-encoding='gzip', group-id='g', group-sequence=3, reply-to-group-id='h', app-properties={a=b, z=true}"},
		{full, messageID, "message-id=7"},
		{&messaging.Message{Body: encoding.Map{{Key: "secret", Value: "1"}}}, all, ""},
		{&messaging.Message{Properties: &messaging.Properties{Subject: strings.Repeat("é", 3000)}}, all, "subject='" + strings.Repeat("é", 2043) + "…"},
	} {
		b, err := c.message.Append(nil)
		if got := describe(b, c.wanted); err != nil || got != c.want {
			t.Errorf("got %s (%v), want %s", got, err, c.want)
		}
	}
}

func TestProtocolName(t *testing.T) {
	for version, want := range map[uint16]string{0x301: "TLSv1", 0x302: "TLSv1.1", 0x303: "TLSv1.2", 0x304: "TLSv1.3", 0x305: "0x0305"} {
		if got := protocolName(version); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func TestOpenProperties(t *testing.T) {
	want := encoding.Map{{Key: "product", Value: "x"}}
	b, err := encoding.AppendAny(nil, want)
	if got := openProperties(b); err != nil || !cmp.Equal(got, want) || openProperties(b[:4]) != nil {
		t.Errorf("got %v (%v)", got, err)
	}
}

func TestInterruptions_CountEachOutageOnce(t *testing.T) {
	h := &New(Options{}).interruptions
	h.note("B", true, "reset", second(0), second(10))
	h.note("B", true, "the same outage", second(5), second(11))
	h.note("broker", false, "reset", second(0), second(10))
	h.note("B", true, "silent", second(15), second(20))
	want := map[string]problems.Interruptions{
		"B":      {Router: true, Why: "silent", Times: []time.Time{second(10), second(20)}},
		"broker": {Why: "reset", Times: []time.Time{second(10)}},
	}
	if diff := cmp.Diff(want, h.byPeer); diff != "" {
		t.Error(diff)
	}
	now := second(10).Add(problems.FlapWindow)
	h.stopped["old"], h.stopped["recent"] = now.Add(-problems.MaintenanceTime), now.Add(-time.Second)
	h.expire(now)
	want = map[string]problems.Interruptions{"B": {Router: true, Why: "silent", Times: []time.Time{second(20)}}}
	if diff := cmp.Diff(want, h.byPeer); diff != "" || len(h.stopped) != 1 || h.stopped["recent"].IsZero() {
		t.Error(diff, h.stopped)
	}
	for i := range 2 * maxInterrupted {
		h.note(fmt.Sprint(i), false, "", now, now)
	}
	if len(h.byPeer) != maxInterrupted {
		t.Errorf("%d peers are remembered", len(h.byPeer))
	}
}

func TestContainsAny(t *testing.T) {
	if !containsAny("the peer is silent", "idle", "silent") || containsAny("closed", "idle", "silent") {
		t.Error("one of the parts must be in the text")
	}
}

func TestBehindRestart(t *testing.T) {
	st := New(Options{})
	st.interruptions.departure = second(100)
	for _, c := range []struct {
		lost, now int
		want      bool
	}{{101, 110, true}, {99, 110, true}, {101, 121, false}, {103, 110, false}, {97, 110, false}} {
		if got := st.behindRestart(mesh.Lost{Since: second(c.lost)}, second(c.now)); got != c.want {
			t.Errorf("%+v: got %v", c, got)
		}
	}
}

func TestRationing_Blames(t *testing.T) {
	a, b := ended("a", links.Endpoint, 0), ended("b", links.Endpoint, 0)
	var r rationing
	for _, step := range []struct {
		at       int
		rationed bool
		suspect  *Connection
		want     bool
	}{
		{0, true, a, false}, {4, true, a, false},
		{5, true, a, true}, // it has taken nothing for 5 s
		{6, true, b, false}, {29, true, a, false},
		{30, true, b, true}, // routers have been rationed for 30 s
		{31, false, b, false}, {32, true, a, false}, {61, true, b, false}, {62, true, a, true},
	} {
		r.note(step.rationed, second(step.at))
		if got := r.blames(step.suspect, second(step.at)); got != step.want {
			t.Errorf("at %d s: got %v", step.at, got)
		}
	}
}

func TestKnownLink_Blocked(t *testing.T) {
	for name, c := range map[string]struct {
		link knownLink
		want bool
	}{
		"sender":                   {knownLink{in: true, moved: 1}, true},
		"receiver that never read": {knownLink{}, true},
		"between two polls":        {knownLink{moved: 1}, false},
		"working on its message":   {knownLink{moved: 1, waits: forCredit, tally: links.Outstanding{Deliveries: 1}}, false},
		"idle while messages wait": {knownLink{moved: 1, waits: forCredit}, true},
		"holding many messages":    {knownLink{moved: 1, tally: links.Outstanding{Deliveries: 2}}, true},
	} {
		k := c.link
		hasCredit := k.blocked(second(10))
		if k.noCredit = second(0); hasCredit || k.blocked(second(9)) || k.blocked(second(10)) != c.want {
			t.Errorf("%s: want %v after 10 s without credit, and false otherwise", name, c.want)
		}
	}
}

func TestNotable(t *testing.T) {
	for i, c := range []struct {
		link problems.Link
		want bool
	}{
		{problems.Link{}, false},
		{problems.Link{WaitsFor: forReceiver}, false},
		{problems.Link{WaitsFor: forCredit}, true},
		{problems.Link{Routed: true}, true},
		{problems.Link{UnsettledLimit: 1}, true},
		{problems.Link{Stuck: &problems.Stuck{}}, true},
		{problems.Link{Stream: &problems.Stream{}}, true},
	} {
		if got := notable(&c.link); got != c.want {
			t.Errorf("row %d: got %v", i, got)
		}
	}
}

func TestDictionary_LookUp(t *testing.T) {
	d := dictionary{byWord: map[string][]subscription.Spec{"orders": {{Address: "orders/old"}, {Address: "orders/new"}, {Address: "orders/x/*"}, {Address: "orders/*/eu"}, {Address: "orders/x/eu"}}}}
	for name, want := range map[string]string{"ordres/new": "orders/new", "ordres/x/eu": "orders/*/eu", "ordres/other": "", "invoices/new": ""} {
		if got := d.lookUp(name); got != want {
			t.Errorf("%s: got %q, want %q", name, got, want)
		}
	}
	if d.comparisons = maxComparisons; d.lookUp("ordres/new") != "" {
		t.Error("the comparisons are not bounded")
	}
}

func TestPublicName(t *testing.T) {
	for key, want := range map[string]string{"M0q": "q", "M1q": "q", "M0$management": "", "M0_$internal": "", "Ltemp.1": "", "RB": "", "": ""} {
		if got := publicName(key); got != want {
			t.Errorf("%q: got %q, want %q", key, got, want)
		}
	}
}

func TestIsFinishedReply(t *testing.T) {
	counts := func(received, delivered, rejected, failedAttempts uint64) *links.BalanceCounts {
		c := &links.BalanceCounts{Received: received, FailedAttempts: failedAttempts}
		c.Ended[links.FateAccepted], c.Ended[links.FateRejected] = delivered, rejected
		return c
	}
	if !isFinishedReply(counts(1, 1, 0, 0)) {
		t.Error("a reply address is finished after one message")
	}
	for _, c := range []*links.BalanceCounts{counts(2, 2, 0, 0), counts(1, 0, 0, 0), counts(1, 0, 1, 0), counts(1, 1, 0, 1)} {
		if isFinishedReply(c) {
			t.Errorf("%+v is left out", c)
		}
	}
}

func TestPartyOf(t *testing.T) {
	got := partyOf(&links.Failure{User: "u", Container: "c", Outcome: "rejected", Error: "e", MessageID: "m"})
	if want := (failures.Party{User: "u", Container: "c", Outcome: "rejected", Error: "e", MessageID: "m"}); got != want {
		t.Errorf("got %+v", got)
	}
}

func TestPeerKey_OnlyRoutersKeepGeneratedNames(t *testing.T) {
	const id = "f81d4fae-7dec-11d0-a765-00a0c91e6bf6"
	for role, want := range map[config.Role]string{config.RoleNormal: "generated", config.RoleInterRouter: id} {
		c := ended(id, links.Endpoint, 0)
		c.Role, c.Handler.User = role, "alice"
		if got := c.peerKey(); got != (peerKey{want, "alice", string(role)}) {
			t.Errorf("got %+v", got)
		}
	}
}

func TestStuckAfter_ReportsChanges(t *testing.T) {
	if st := New(Options{}); !st.StuckAfter(time.Second) || st.StuckAfter(time.Second) || !st.StuckAfter(0) {
		t.Error("only a different age is a change")
	}
}
