package tap

import (
	"bytes"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"sluice/amqp/encoding"
	"sluice/amqp/messaging"
	"sluice/buffers"
	"sluice/links"
)

func TestExcerpt_IsWellFormedAndMarked(t *testing.T) {
	encode := func(body any) []byte {
		b, err := (&messaging.Message{Properties: &messaging.Properties{Subject: "s"}, Body: body}).Append(nil)
		if err != nil {
			t.Fatal(err)
		}
		return b
	}
	short, long := encode("hello"), encode("x"+strings.Repeat("é", 1000))
	headers := short[:len(short)-10] // the body has a descriptor of 3 bytes, a constructor, a size and 5 letters
	data := func(b []byte) []byte { return appendData(bytes.Clone(headers), b) }
	list := encode([]any{strings.Repeat("x", 2000)})
	for name, c := range map[string]struct {
		head                 []byte
		whole                bool
		want                 []byte
		truncated, undecoded bool
	}{
		"short":                     {short, true, short, false, false},
		"incomplete text":           {short[:len(short)-2], false, encode("hel"), true, false},
		"text is cut between runes": {long, true, encode("x" + strings.Repeat("é", 511)), true, false},
		"long data":                 {data(make([]byte, 2000)), true, data(make([]byte, 1024)), true, false},
		"incomplete data":           {data([]byte("hello"))[:len(short)-2], false, data([]byte("hel")), true, false},
		"long list":                 {list, true, data(list[len(headers):][:1024]), true, true},
		"only the headers so far":   {headers, false, data(nil), true, false},
		"not a message":             {[]byte("junk"), true, appendData(nil, []byte("junk")), false, true},
	} {
		if got, truncated, undecoded := excerpt(c.head, c.whole); !bytes.Equal(got, c.want) || truncated != c.truncated || undecoded != c.undecoded {
			t.Errorf("%s: got %q, truncated %v, undecoded %v", name, got, truncated, undecoded)
		}
	}
	if got, want := headSize(long), len(headers)+1072; got != want || headSize(headers) != 9264 {
		t.Errorf("%d bytes are kept, want %d; and %d before the body has begun", got, want, headSize(headers))
	}
}

func TestOutcomeOf(t *testing.T) {
	for want, seen := range map[string]links.Observed{
		"accepted":   {Outcome: messaging.Accepted},
		"aborted":    {Aborted: true},
		"streaming":  {Copies: 1},
		"dropped":    {Complete: true, Ended: true},
		"waiting":    {Complete: true},
		"presettled": {Complete: true, Ended: true, Copies: 1},
		"unknown":    {Complete: true, Ended: true, Copies: 1},
		"unsettled":  {Complete: true, NextRouters: []string{"B"}},
	} {
		if got := outcomeOf(&seen, want == "presettled"); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func TestParseRequest_Limits(t *testing.T) {
	parse := func(text string, from Kind) (request, bool) {
		b, _ := encoding.AppendAny(nil, encoding.Map{{Key: Capability, Value: text}})
		q, err := parseRequest(b, from, "B")
		return q, err == nil
	}
	if q, ok := parse(`{"address": "q", "wait_ms": 60000}`, Client); !ok || q.Rate != 100 || q.wait() != time.Minute {
		t.Errorf("got %+v, %v", q, ok)
	}
	for _, text := range []string{
		`{"address": "q", "wait_ms": 60001}`, `{"address": "` + strings.Repeat("q", 1025) + `"}`, `{"address": "q"}` + strings.Repeat(" ", 8<<10),
	} {
		if _, ok := parse(text, Client); ok {
			t.Errorf("%.50s is accepted", text)
		}
	}
	if q, ok := parse(`{"address": "q", "path": ["A"]}`, Interior); ok || !cmp.Equal(q, request{Address: "q"}) {
		t.Errorf("a router names no client: got %+v, %v", q, ok)
	}
}

func TestRecordOfAnEdgeRouter_NamesOnlyThatRouter(t *testing.T) {
	r, ok := decodeRecord(`{"message":{"router":"A","receivers":[{"router":"B"}],"address":"q","sender":{"router":"C"}}}`)
	r.confine("E", "shop/")
	want := message{report: report{Router: "E", Receivers: []party{{Router: "E"}}}, Address: "shop/q", Sender: party{Router: "E"}}
	if diff := cmp.Diff(&want, r.Message, cmp.AllowUnexported(want)); !ok || diff != "" {
		t.Error(ok, diff)
	}
	if _, ok := decodeRecord("{"); ok {
		t.Error("invalid JSON is accepted")
	}
}

func TestInTenant(t *testing.T) {
	for source, want := range map[string]bool{"shop/q": true, "shop/": false, "other/q": false} {
		if short, inside := inTenant(source, "shop/"); inside != want || inside && short != "q" {
			t.Errorf("%s: got %q, %v", source, short, inside)
		}
	}
}

func TestBranches_Statuses(t *testing.T) {
	talks, silent, foreign := &branch{id: "B"}, &branch{id: "S", link: &branchLink{}}, &branch{id: "D"}
	for _, s := range []status{
		{Router: "A", State: tapped}, {Router: "B", State: tapped}, {Router: "C", State: refused, Reason: strings.Repeat("x", 300)},
		{Router: "D", State: tapped}, {Router: "gone", State: tapped}, {Router: "gone", State: lost},
	} {
		talks.note(s)
	}
	foreign.set(unsupported, "too old")
	bs := branches{
		tap: &tap{request: request{Path: []string{"A"}}, peer: &Peer{Kind: Interior}},
		all: map[*Peer]*branch{{}: talks, {}: silent, {}: foreign},
	}
	want := map[string]status{
		"B": {Router: "B", State: tapped}, "C": {Router: "C", State: refused, Reason: strings.Repeat("x", 256)}, "D": {Router: "D", State: tapped},
	}
	if diff := cmp.Diff(want, bs.statuses(int64(2*time.Second))); diff != "" {
		t.Error(diff)
	}
	talks.note(status{Router: "D", State: unreachable})
	want["D"] = status{Router: "D", State: unsupported, Reason: "too old"}
	want["S"] = status{Router: "S", State: unreachable, Reason: "it does not answer"}
	if diff := cmp.Diff(want, bs.statuses(int64(3*time.Second))); diff != "" {
		t.Error(diff)
	}
}

// A tap counts the messages that exceed its rate or its budget as skipped, but not the reports.
func TestTap_SkipsWhatItHasNoRoomFor(t *testing.T) {
	tp := &tap{memory: memory{holder: new(buffers.Pool).NewHolder(buffers.Unlimited, nil)}, allowance: 2}
	tp.joiner = &joiner{tap: tp, byID: map[uint64]*joined{}}
	tp.pass(record{Report: &report{ID: 9}}, 0)
	if tp.joiner.flush(int64(time.Second)); tp.held == 0 {
		t.Error("a report does not wait for its message")
	}
	if tp.joiner.flush(int64(2 * time.Second)); tp.held != 0 || len(tp.joiner.byID) != 0 {
		t.Errorf("%d bytes are held for an overdue report", tp.held)
	}
	for id, size := range []int64{600 << 10, 600 << 10, 1} {
		tp.pass(record{Message: &message{report: report{ID: uint64(id)}}, size: size}, 0)
	}
	tp.pass(record{Report: &report{ID: 9}}, 0)
	if skipped := tp.skipped.Load(); skipped != 2 || tp.held != 600<<10 || len(tp.joiner.messages) != 1 {
		t.Errorf("%d messages are skipped, and %d wait with %d bytes", skipped, len(tp.joiner.messages), tp.held)
	}
}

func TestTaps_AddAndRemove(t *testing.T) {
	var ts Taps
	a, b := &tap{id: 1}, &tap{id: 2}
	if ts.add(a) != nil || ts.add(b) != nil || ts.add(&tap{id: 1}) != errDuplicate {
		t.Fatal("only the duplicate must be refused")
	}
	if ts.remove(a); ts.list.find(1) != nil || ts.list.find(2) != b || ts.Switch.Load() == nil {
		t.Errorf("the taps are %v", ts.list)
	}
	if ts.remove(b); ts.Switch.Load() != nil {
		t.Error("messages are observed without a tap")
	}
}
