package links

import (
	"strings"
	"testing"

	"sluice/amqp"
	peer "sluice/amqp/amqptest"
	"sluice/amqp/encoding"
	"sluice/amqp/frames"
	"sluice/amqp/messaging"
	"sluice/amqp/transport"
	"sluice/buffers"
)

// Descriptors and small sections for messages that are written by hand.
const (
	rawAnnotations = "\x00\x53\x72"
	rawProperties  = "\x00\x53\x73"
	rawBody        = "\x00\x53\x77\x40"
	rawToQ         = rawProperties + "\xc0\x06\x03\x40\x40\xa1\x01q"
)

func mustEncode(t *testing.T, m messaging.Message) []byte {
	t.Helper()
	b, err := m.Append(nil)
	if err != nil {
		t.Fatal(err)
	}
	return b
}

func TestKeys_EveryEncoding(t *testing.T) {
	const key = "x-opt-qd.to"
	for encoded, want := range map[string]struct{ router, symbol bool }{
		"\xa3\x0b" + key:                  {true, true},
		"\xb3\x00\x00\x00\x0b" + key:      {true, true},
		"\xa1\x0b" + key:                  {true, false},
		"\xb1\x00\x00\x00\x0b" + key:      {true, false},
		"\xa0\x0b" + key:                  {},
		"\xa3\x09x-opt-qd.":               {true, false},
		"\xb3\x00\x00\x00\x09x-opt-qd.":   {true, false},
		"\xb3\x00\x00\x00\x08x-opt-qd":    {},
		"\xa3\x0bx-opt-qq.to":             {},
		"\xb3\x00\x00\x00\x0bx-opt-qq.to": {},
	} {
		if router, symbol := isRouterKey([]byte(encoded)), isSymbol([]byte(encoded), key); router != want.router || symbol != want.symbol {
			t.Errorf("%q: a router's key %v, the symbol %v", encoded, router, symbol)
		}
	}
}

func TestStringOf(t *testing.T) {
	for raw, want := range map[string]string{
		"\xa1\x01q": "q", "\xb1\x00\x00\x00\x01q": "q", "\xa1": "", "\xa1\x02q": "", "\xa1\x01\xff": "", "\xa3\x01q": "",
	} {
		if got, err := stringOf([]byte(raw)); string(got) != want || (err != nil) != (want == "") {
			t.Errorf("%q: got %q, %v", raw, got, err)
		}
	}
}

func TestAnnotationsAt(t *testing.T) {
	for encoded, want := range map[string]bool{
		"\xc1\x01\x00":         true,
		"\xc1\x03\x02\x40\x40": true,
		"\xd1\x00\x00\x00\x06\x00\x00\x00\x02\x40\x40": true,
		"\xc1\x01":                                     false, // truncated
		"\xc1\x04\x02\x40\x40":                         false,
		"\xd1\x00\x00\x00\x04\x00":                     false,
		"\xc1\x02\x01\x40":                             false, // a key without a value
		"\xc1\x03\x04\x40\x40":                         false, // more items than bytes
		"\xc1\x03\x00\x40\x40":                         false, // bytes without items
		"\xd0\x00\x00\x00\x06\x00\x00\x00\x02\x40\x40": false, // a list
		"\xd1\x00\x00\x00\x06\xff\xff\xff\xfe\x40\x40": false,
	} {
		b := []byte("head" + rawAnnotations + encoded)
		if m, ok := annotationsAt(b, 4); ok != want || ok && (m.entries.to != len(b) || m.entries.from != len(b)-m.items) {
			t.Errorf("%q: got %+v, %v", encoded, m, ok)
		}
	}
}

func TestAddressIn(t *testing.T) {
	for bare, want := range map[string]string{
		rawToQ + rawBody: "q",
		rawProperties + "\xd0\x00\x00\x00\x09\x00\x00\x00\x03\x40\x40\xa1\x01q": "q",
		rawToQ[:len(rawToQ)-1]:            "",
		"\x00\x53\x76" + rawToQ[3:]:       "", // a body that looks like properties
		rawProperties:                     "",
		rawProperties + "\x45":            "",
		rawProperties + "\xc0\x04\x03@@A": "", // a boolean
	} {
		if got, _ := routeIn([]byte(bare)); string(got) != want {
			t.Errorf("%q: got %q", bare, got)
		}
	}
}

func TestWaitingFrame_To(t *testing.T) {
	const annotated = rawAnnotations + "\xc1\x01\x00" + rawToQ
	for name, test := range map[string]struct {
		payload string
		format  uint32
		believe Believe
		want    string
	}{
		"plain":                    {payload: rawToQ, believe: BelieveTo, want: "q"},
		"annotations are ignored":  {payload: annotated, want: "q"},
		"annotations may override": {payload: annotated, believe: BelieveTo},
		"another format":           {payload: rawToQ, format: 1},
		"truncated":                {payload: rawToQ[:6]},
		"no properties":            {payload: rawBody},
	} {
		chunk := buffers.GetChunk(nil, len(test.payload))
		f := waitingFrame{format: test.format, payload: chunk.Slice(0, copy(chunk.Bytes(), test.payload))}
		if got := f.to(&Peer{Believe: test.believe}); got != test.want {
			t.Errorf("%s: got %q", name, got)
		}
		f.payload.Release()
	}
}

func TestTapIDsIn(t *testing.T) {
	section := func(entries string) string {
		return rawAnnotations + "\xc1" + string([]byte{byte(1 + len(entries)), 2}) + entries
	}
	for encoded, want := range map[string]string{
		section(keyTap + "\xa0\x02id"):                   "id",
		section("\xa3\x01x\x40" + keyTap + "\xa0\x02id"): "id",
		section(keyTap + "\xa1\x02id"):                   "",
		section(keyTap + "\xa0\x03id"):                   "",
		section("\xa3\x01x\xa0\x02id"):                   "",
		"":                                               "",
	} {
		if got := tapIDsIn([]byte(encoded)); string(got) != want {
			t.Errorf("%q: got %q", encoded, got)
		}
	}
}

// Messages have the same shape exactly if a broker's checks cannot tell them apart.
func TestShapeOf(t *testing.T) {
	annotated := func(key amqp.Symbol, value any) string {
		return string(mustEncode(t, messaging.Message{MessageAnnotations: encoding.Map{{Key: key, Value: value}}, Body: "x"}))
	}
	from := func(user, to string) string {
		return string(mustEncode(t, messaging.Message{Properties: &messaging.Properties{UserID: []byte(user), To: to, HasTo: true}, Body: "x"}))
	}
	const application, footer = "\x00\x53\x74\xc1\x01\x00", "\x00\x53\x78\xc1\x01\x00"
	seen := map[uint64]bool{}
	for i, alike := range [][]string{
		{rawBody, rawToQ + rawBody, application + rawBody, annotated("x-opt-a", "1")},
		{"\xff", rawToQ, rawToQ + footer, application, application[:5], application + application},
		{annotated("a", "1"), annotated("a", "2")},
		{annotated("b", "1")},
		{from("ada", "q"), from("ada", "r")},
		{from("bob", "q")},
	} {
		shape := shapeOf([]byte(alike[0]))
		if seen[shape] || i < 2 && shape != uint64(i) {
			t.Errorf("%q has the shape %d", alike[0], shape)
		}
		seen[shape] = true
		for _, m := range alike {
			if shapeOf([]byte(m)) != shape {
				t.Errorf("%q differs from %q", m, alike[0])
			}
		}
	}
}

func TestInspects(t *testing.T) {
	key, other := amqp.Symbol(propInspects), encoding.MapEntry{Key: amqp.Symbol("x"), Value: true}
	for _, test := range []struct {
		properties any
		want       bool
	}{
		{encoding.Map{{Key: key, Value: true}}, true},
		{encoding.Map{other, {Key: key, Value: true}}, true},
		{encoding.Map{{Key: key, Value: false}}, false},
		{encoding.Map{{Key: propInspects, Value: true}}, false},
		{encoding.Map{other}, false},
		{"no map", false},
	} {
		b, err := encoding.AppendAny(nil, test.properties)
		if got := inspects(&frames.Attach{Properties: b}); got != test.want || err != nil {
			t.Errorf("%v: got %v, %v", test.properties, got, err)
		}
	}
}

func TestDecodeLimits_Unusable(t *testing.T) {
	for _, test := range []struct {
		value any
		want  memoryLimits
	}{
		{[]any{uint64(noLimitFrom - 1), uint64(noLimitFrom)}, memoryLimits{queue: noLimitFrom - 1}},
		{[]any{uint64(noLimitFrom), uint64(7)}, memoryLimits{address: 7}},
		{[]any{uint64(7)}, memoryLimits{queue: 7}},
		{[]any{"7", uint64(7)}, memoryLimits{}},
		{uint64(7), memoryLimits{}},
	} {
		b, err := encoding.AppendAny(nil, test.value)
		d := encoding.NewDecoder(encoding.AppendBinary(nil, b))
		if got := decodeLimits(&d); got != test.want || err != nil {
			t.Errorf("%v: got %+v, %v", test.value, got, err)
		}
	}
}

func TestTermsOf_QueueConsumer(t *testing.T) {
	for _, role := range []amqp.Role{amqp.RoleReceiver, amqp.RoleSender} {
		for _, mode := range []amqp.SenderSettleMode{amqp.SenderSettleMixed, amqp.SenderSettleSettled} {
			source := &messaging.Source{Capabilities: []amqp.Symbol{"queue"}, DefaultOutcome: []byte{0xff}}
			got := termsOf(&frames.Attach{Role: role, SenderSettleMode: mode, Source: source})
			if got.queueConsumer != (role == amqp.RoleReceiver && mode == amqp.SenderSettleMixed) || got.defaultOutcome != nil {
				t.Errorf("%v, %v: got %+v", role, mode, got)
			}
		}
	}
}

func TestExplainRouted(t *testing.T) {
	for _, test := range []struct {
		status Status
		want   WaitReason
	}{
		{Status{In: true, Credit: 1}, ""},
		{Status{In: true, Paused: true, Crowded: true}, waitOutgoingBytes},
		{Status{In: true, Crowded: true}, waitSessionWindow},
		{Status{In: true}, waitNoCredit},
		{Status{In: true, Onward: true}, ""},
		{Status{In: true, Onward: true, Available: 1}, waitNoCredit},
		{Status{Window: 1}, waitNoCredit},
		{Status{Credit: 1, Unsent: 1}, waitSessionWindow},
		{Status{OutgoingBytes: 1}, waitSessionWindow},
		{Status{Credit: 1, Window: 1, Unsent: 1}, ""},
	} {
		if got := ExplainRouted(new(transport.Conn), test.status).WaitReason; got != test.want {
			t.Errorf("%+v: got %q, want %q", test.status, got, test.want)
		}
	}
}

// A valid traceparent decides whether a message is traced. Without one, the router's own sampling does.
func TestReceiver_FollowsTraceparent(t *testing.T) {
	const valid = "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01"
	const own, inherited, none = "own", "inherited", "none"
	with := func(at int, s string) string { return valid[:at] + s + valid[at+len(s):] }
	for value, want := range map[string][2]string{ // without and with sampling
		valid:                             {inherited, inherited},
		with(54, "3"):                     {inherited, inherited},
		with(54, "2"):                     {none, none},
		with(53, "x"):                     {none, none},
		with(34, "x"):                     {none, none},
		with(51, "x"):                     {none, none},
		with(3, strings.Repeat("0", 32)):  {none, none},
		with(36, strings.Repeat("0", 16)): {none, none},
		with(2, "0"):                      {none, own},
		with(35, "0"):                     {none, own},
		with(52, "0"):                     {none, own},
		"":                                {none, own},
	} {
		for every := range 2 {
			x, got := cross(t, nil), none
			x.in.budgets.Trace = &Tracer{Every: uint32(every), Record: func(*Trail) {}}
			m := messaging.Message{ApplicationProperties: encoding.Map{{Key: traceparentKey, Value: value}}, Body: "x"}
			x.from.write(peer.With(peer.Transfer(0, 0), mustEncode(t, m)))
			if trail := x.run.trail; trail != nil {
				if got = own; trail.Parent == [8]byte{0, 0xf0, 0x67, 0xaa, 0x0b, 0xa9, 0x02, 0xb7} && trail.Trace[15] == 0x36 {
					got = inherited
				}
			}
			if got != want[every] {
				t.Errorf("%q, sampling %d: got %s, want %s", value, every, got, want[every])
			}
			x.end()
		}
	}
}

// A traced message does not join a batch.
func TestReceiver_Traced(t *testing.T) {
	m := messaging.Message{ApplicationProperties: encoding.Map{{Key: traceparentKey, Value: strings.Repeat("0", traceparentSize)}}, Body: "x"}
	for name, test := range map[string]struct {
		message      []byte
		every        uint32
		router, want bool
	}{
		"traceparent":       {message: mustEncode(t, m), want: true},
		"none":              {message: []byte(rawToQ + rawBody)},
		"truncated":         {message: mustEncode(t, m)[:20]},
		"sampled":           {message: []byte(rawBody), every: 1, want: true},
		"sampled elsewhere": {message: []byte(rawBody), every: 1, router: true},
	} {
		r := &Receiver{peer: &Peer{Router: test.router}}
		r.budgets.Trace = &Tracer{Every: test.every}
		if got := r.traced(test.message); got != test.want {
			t.Errorf("%s: got %v", name, got)
		}
	}
}

func TestCloseCauses(t *testing.T) {
	refusal := &amqp.Error{Condition: amqp.CondNotAllowed}
	for _, test := range []struct {
		why            transport.CloseCause
		clean, refusal bool
	}{
		{transport.CloseCause{Remote: true}, true, false},
		{transport.CloseCause{}, false, false},
		{transport.CloseCause{Remote: true, Lost: true}, false, false},
		{transport.CloseCause{Remote: true, Err: refusal}, false, true},
		{transport.CloseCause{Remote: true, Err: &amqp.Error{Condition: amqp.CondDetachForced}}, false, false},
		{transport.CloseCause{Remote: true, Err: &amqp.Error{Condition: amqp.CondResourceDeleted}}, false, false},
		{transport.CloseCause{Remote: true, Err: &amqp.Error{Condition: amqp.CondStolen}}, false, false},
		{transport.CloseCause{Remote: true, Err: &amqp.Error{Condition: amqp.CondLinkRedirect}}, false, false},
	} {
		if clean, refused := isClean(test.why), mayBeRefusal(test.why.Err); clean != test.clean || refused != test.refusal {
			t.Errorf("%+v: clean %v, refusal %v", test.why, clean, refused)
		}
	}
}
