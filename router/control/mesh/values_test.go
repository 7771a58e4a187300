package mesh

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"sluice/amqp/encoding"
	"sluice/amqp/messaging"
)

func wantEqual[T any](t *testing.T, what string, got, want T) {
	t.Helper()
	if diff := cmp.Diff(want, got, cmp.AllowUnexported(cfr{}, cfm{}, inquiryFields{}, version{}, LSU{}, MAU{})); diff != "" {
		t.Errorf("%s (-want +got):\n%s", what, diff)
	}
}

func TestConfig_Defaults(t *testing.T) {
	wantEqual(t, "defaults", Config{}.withDefaults(), Config{
		HelloInterval: time.Second, HelloMaxAge: 3 * time.Second, RAInterval: 30 * time.Second, RAIntervalFlux: 4 * time.Second, RemoteLSMaxAge: time.Minute,
		LinkStateDelay: 5 * time.Millisecond, MobileDelay: 20 * time.Millisecond, RequestTimeout: 250 * time.Millisecond, LateCopy: 2 * time.Second,
		MaxRouters: 1024, MaxPeers: 1024, MaxLinks: 65_536, MaxAddresses: 1_000_000, MaxKeys: 16_000_000, MaxID: 255, MaxKey: 4096,
		MaxMessage: 16 << 20, KeysPerDelta: 2000, BytesPerDelta: 262_144,
	})
}

func TestConfig_Refusals(t *testing.T) {
	for want, c := range map[string]Config{
		"the router id must have 1 to 255 bytes, but has 0":                          {Instance: 1},
		"the router id must have 1 to 2 bytes, but has 3":                            {ID: "abc", Instance: 1, MaxID: 2},
		`router id "a/b" must not contain a slash`:                                   {ID: "a/b", Instance: 1},
		`the router id must not be "all", which is the address of all routers`:       {ID: "all", Instance: 1},
		"the clock of this machine shows a time before 1970; set it":                 {ID: "A"},
		"copies may be late by 4s, but this must be less than the RA interval of 4s": {ID: "A", Instance: 1, LateCopy: 4 * time.Second},
	} {
		_, err := New(c, time.Time{})
		wantEqual(t, "error", fmt.Sprint(err), want)
	}
}

func TestSpacingGrowsWithTheMesh(t *testing.T) {
	least, most := routesSpacing(100)
	wantEqual(t, "routes of 100 routers", []time.Duration{least, most}, []time.Duration{6 * time.Millisecond, time.Second})
	for routers, want := range map[int]time.Duration{64: 0, 100: 4 * time.Millisecond} {
		g := &graph{ids: make([]string, routers)}
		g.edges = slices.Grow(g.edges, routers)[:routers]
		for i := range g.edges {
			g.edges[i] = slices.Grow(g.edges[i], routers)[:routers-1]
		}
		wantEqual(t, fmt.Sprint("paths in a full mesh of ", routers), pathsSpacing(g), want)
	}
}

func TestBodiesSurviveEncoding(t *testing.T) {
	fields := inquiryFields{id: "A", number: 7, version: version{instance: 1 << 50, seq: 3}}
	for _, c := range []struct {
		to           string
		body         Body
		confirmation bool
	}{
		{routerAddress("B", mobileEndpoint), &cfr{fields, "jobs", "M0jobs"}, false},
		{routerAddress("B", mobileEndpoint), &cfm{fields, 1, surveyBusy}, true},
		{helloAddress, &Hello{ID: "A", Instance: 1 << 50, Seen: []string{"B"}}, false},
	} {
		sent := NewMessage("A", c.to, c.body)
		m, err := Decode(sent.Append(nil))
		if err != nil {
			t.Fatal(err)
		}
		wantEqual(t, "body", m.Body, c.body)
		wantEqual(t, "ingress and trace", append([]string{m.Ingress}, m.Trace...), []string{"0/A", "0/A"})
		wantEqual(t, "IsHello", IsHello(sent.Append(nil)), c.to == helloAddress)
		wantEqual(t, "IsConfirmation", IsConfirmation(Send{Message: m}), c.confirmation)
	}
	wantEqual(t, "IsConfirmation of other outputs", []bool{IsConfirmation(Asked{}), IsConfirmation(Confirmed{})}, []bool{true, false})
	wantEqual(t, "a very small integer", appendInteger(nil, math.MinInt32-1), []byte{0x81, 0xff, 0xff, 0xff, 0xff, 0x7f, 0xff, 0xff, 0xff})
	wantEqual(t, "ingress is kept", (&Message{Ingress: "0/X", Trace: []string{"0/Y"}}).Passed("A").Ingress, "0/X")
	wantEqual(t, "ingress is added", (&Message{Trace: []string{"0/Y"}}).Passed("A").Ingress, "0/Y")
}

func TestDecode_MalformedCompactDeltas(t *testing.T) {
	decode := func(data string) (*Message, error) {
		return Decode(append([]byte{0, 0x53, 0x75, codeBinary8, byte(len(data))}, data...))
	}
	m, err := decode("\x05\x01\x01A\x01\x03M0x\x01\x03M0y\x02")
	if err != nil {
		t.Fatal(err)
	}
	wantEqual(t, "a valid delta", formatMessage(m), "MAU A mobile 5 add [M0y] hints [2] del [M0x], to "+strings.TrimPrefix(mobileToAll, "amqp:/")+", trace A")
	for name, data := range map[string]string{
		"no added keys":     "\x05\x01\x01A\x00",
		"trailing bytes":    "\x05\x01\x01A\x00\x00\x00",
		"no trace":          "\x05\x00\x00\x00",
		"empty id":          "\x05\x01\x00\x00\x00",
		"slash in the id":   "\x05\x01\x03A/B\x00\x00",
		"unknown treatment": "\x05\x01\x01A\x00\x01\x03M0y\x7f",
		"count too large":   "\x05\x01\x01A\x00\x09",
		"text too long":     "\x05\x01\x09A\x00\x00",
		"invalid UTF-8":     "\x05\x01\x01A\x01\x01\xff\x00",
	} {
		if _, err := decode(data); err != errCompact {
			t.Errorf("%s: got %v", name, err)
		}
	}
}

func TestDecode_ExplainsProblems(t *testing.T) {
	fields := func(pairs ...any) (m encoding.Map) {
		for i := 0; i < len(pairs); i += 2 {
			m = append(m, encoding.MapEntry{Key: pairs[i], Value: pairs[i+1]})
		}
		return m
	}
	problem := func(m *messaging.Message) string {
		b, err := m.Append(nil)
		if err != nil {
			t.Fatal(err)
		}
		decoded, err := Decode(b)
		if err == nil {
			err = decoded.Problem
		}
		return fmt.Sprint(err)
	}
	long, one := strings.Repeat("x", maxText+1), int32(1)
	for _, c := range []struct {
		properties, body encoding.Map
		want             string
	}{
		{fields("opcode", "LSR", "other", one), fields("id", "A"), "<nil>"},
		{nil, fields("id", "A"), "the message has no application properties"},
		{fields("other", "LSR"), fields("id", "A"), `the message has no application property "opcode"`},
		{fields("opcode", long[:65]), fields("id", "A"), `its application property opcode is "` + long[:64] + `…", which is unknown`},
		{fields("opcode", "RA"), fields("id", "A", "ls_seq", one), `the router advertisement (RA message) has no field "mobile_seq"`},
		{fields("opcode", "RA"), fields("id", "A", "mobile_seq", one), `the router advertisement (RA message) has no field "ls_seq"`},
		{fields("opcode", "HELLO"), fields("id", "A", "instance", -one), `in the HELLO message, the field "instance" must not be negative, but is -1`},
		{fields("opcode", "HELLO"), fields("id", "A", "seen", []any{long}),
			fmt.Sprintf(`in the HELLO message, the field "seen" has an element that has %d bytes, but the limit is %d`, maxText+1, maxText)},
		{fields("opcode", "HELLO"), fields("id", "A", "seen", make([]any, maxSeen+1)),
			fmt.Sprintf(`in the HELLO message, the field "seen" has %d elements, but the limit is %d`, maxSeen+1, maxSeen)},
		{fields("opcode", "LSU"), fields("id", "A", "ls", fields("peers", fields("B", -one))),
			`in the list of neighbours (LSU message), the field "ls.peers.B" must not be negative, but is -1`},
	} {
		to := &messaging.Properties{To: helloAddress, HasTo: true}
		wantEqual(t, "problem", problem(&messaging.Message{Properties: to, ApplicationProperties: c.properties, Body: c.body}), c.want)
	}
	wantEqual(t, "no properties", problem(&messaging.Message{Body: ""}), "the message has no address")
	wantEqual(t, "long address", problem(&messaging.Message{Properties: &messaging.Properties{To: long, HasTo: true}, Body: ""}),
		fmt.Sprintf("the address of the message has %d bytes, but the limit is %d", maxText+1, maxText))
}

func TestRoutes_DifferInEachField(t *testing.T) {
	routes := func() *Routes {
		return &Routes{Neighbors: []Neighbor{{ID: "B"}, {ID: "C"}, {ID: "E"}}, Routers: []Route{{ID: "B"}}}
	}
	wantEqual(t, "equal", []bool{routes().equal(routes()), routes().equal(nil)}, []bool{true, false})
	for i, change := range []func(*Routes){
		func(r *Routes) { r.Radius++ },
		func(r *Routes) { r.Provisional = true },
		func(r *Routes) { r.Neighbors[0].ID = "A" },
		func(r *Routes) { r.Neighbors[0].Number++ },
		func(r *Routes) { r.Neighbors[0].Cost++ },
		func(r *Routes) { r.Neighbors[0].Links = []uint64{1} },
		func(r *Routes) { r.Routers[0].ID = "A" },
		func(r *Routes) { r.Routers[0].Number++ },
		func(r *Routes) { r.Routers[0].Cost++ },
		func(r *Routes) { r.Routers[0].Hops++ },
		func(r *Routes) { r.Routers[0].NextHop = "A" },
		func(r *Routes) { r.Routers[0].Before++ },
		func(r *Routes) { r.Routers[0].Links = []uint64{1} },
		func(r *Routes) { r.Routers[0].Peers = []Peer{{"A", 1}} },
		func(r *Routes) { r.Routers[0].ValidOrigins = NumberSet{1} },
	} {
		other := routes()
		change(other)
		wantEqual(t, fmt.Sprint("equal after change ", i), routes().equal(other), false)
	}
	wantEqual(t, "neighbours", []*Neighbor{routes().Neighbor("C"), routes().Neighbor("D")}, []*Neighbor{{ID: "C"}, nil})
	wantEqual(t, "neighbours by number", []bool{routes().hasNeighbor(0), routes().hasNeighbor(1)}, []bool{true, false})
	set := NumberSet{2}
	wantEqual(t, "members", []bool{set.Has(-63), set.Has(0), set.Has(1), set.Has(65)}, []bool{false, false, true, false})
}

func TestLink_States(t *testing.T) {
	now := time.Unix(1_800_000_000, 0)
	for name, c := range map[string]struct {
		link                    link
		usable, mute, otherLife bool // the last compared with instance 1 of B
	}{
		"confirmed":      {link{peer: "B", instance: 1, confirmed: now}, true, false, false},
		"restarted":      {link{peer: "B", instance: 2}, false, false, true},
		"waiting":        {link{peer: "B", instance: 2, confirmed: now, waiting: true}, false, false, true},
		"refused":        {link{peer: "B", instance: 2, confirmed: now, refused: true}, false, true, false},
		"leads back":     {link{refused: true, itself: true}, false, false, false},
		"no instance":    {link{peer: "B"}, false, false, false},
		"another router": {link{peer: "C", instance: 2}, false, false, false},
	} {
		l, b := &c.link, &link{peer: "B", instance: 1}
		wantEqual(t, name, []bool{l.usable(), l.mute(), otherLife(l, b), otherLife(b, l)}, []bool{c.usable, c.mute, c.otherLife, c.otherLife})
	}
	byAge := []*link{{id: 2, first: now}, {id: 3, first: now}, {id: 1, first: now.Add(1)}}
	for i, a := range byAge {
		for j, b := range byAge {
			wantEqual(t, fmt.Sprintf("link %d is older than link %d", a.id, b.id), a.older(b), i < j)
		}
	}
}

func TestRedistributed(t *testing.T) {
	distributions := []int{TreatmentMulticast, TreatmentClosest, TreatmentBalanced}
	for _, from := range distributions {
		for _, to := range distributions {
			wantEqual(t, fmt.Sprint(from, " to ", to), redistributed(from, to), from != to)
		}
		wantEqual(t, "stand-ins", []bool{redistributed(from, TreatmentStandIn), redistributed(TreatmentStandIn, from)}, []bool{false, false})
	}
}
