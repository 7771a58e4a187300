package messagecmd

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	goamqp "github.com/Azure/go-amqp"
	"github.com/google/go-cmp/cmp"
)

func TestTapOutput(t *testing.T) {
	excerpt := func(m *goamqp.Message) string {
		encoded, err1 := m.MarshalBinary()
		text, err2 := json.Marshal(encoded)
		if err1 != nil || err2 != nil {
			t.Fatal(err1, err2)
		}
		return string(text)
	}
	const at = "2030-01-31T12:00:00Z"
	clock := time.Date(2030, time.January, 31, 12, 0, 0, 0, time.UTC).Local().Format("15:04:05.000")
	records := []string{
		`{"routers": [{"router": "A", "state": "tapped", "link_routes": true}, {"router": "B", "state": "refused", "reason": "too old"}], "skipped": 2}`,
		`{"skipped": 1, "message": {"address": "q", "time": "` + at + `", "sender": {"router": "A", "container": "c", "user": "alice"}, "exchange": true,
			"receivers": [{"router": "B"}], "copies": 3, "outcome": "released", "counted_as": "dropped", "error": "full", "latency_us": 1234,
			"truncated": true, "undecoded": true, "size": 2048, "excerpt": ` + excerpt(&goamqp.Message{Value: "a\nb"}) + `}}`,
		`{"skipped": 4, "message": {"address": "q", "time": "` + at + `", "sender": {"router": "A"}, "outcome": "accepted", "size": 9,
			"excerpt": ` + excerpt(&goamqp.Message{Value: []any{"a", int32(1)}}) + `}}`,
	}
	for _, c := range []struct {
		format         string
		bodies         bool
		stdout, stderr string
	}{
		{"text", true, clock + `  q  dropped after 1.23ms  2.0 KiB
  sender: c (user alice) at A, through an exchange
  receiver: a client behind B
  and 2 more receivers
  error: full
  | [AMQP encoding] a
  | b [truncated]

` + clock + `  q  accepted  9 B
  sender: a client behind A
  | ["a", 1]

`, `a link route may apply to "q", and link-routed messages are not shown; watch them at the broker
router B is not tapped, and routers behind it may be missing: too old
tapping "q" at A
skipped 2 messages
skipped 5 messages
showed 2 messages, skipped 7; not tapped: B
`},
		{"json", false, `{"type":"router","router":"A","state":"tapped","link_routes":true}
{"type":"router","router":"B","state":"refused","reason":"too old"}
{"messages":2,"type":"skipped"}
{"type":"message","body":"","size":3,"address":"q","time":"` + at + `","sender":{"router":"A","container":"c","user":"alice"},"exchange":true,` +
			`"receivers":[{"router":"B"}],"copies":3,"outcome":"released","counted_as":"dropped","error":"full","latency_us":1234,` +
			`"truncated":true,"undecoded":true,"message_size":2048}
{"messages":5,"type":"skipped"}
{"type":"message","body":"","size":0,"address":"q","time":"` + at + `","sender":{"router":"A"},"receivers":[],"copies":0,"outcome":"accepted","message_size":9}
{"messages":2,"not_tapped":["B"],"skipped":7,"type":"report"}
`, ""},
	} {
		synctest.Test(t, func(t *testing.T) {
			var stdout, stderr strings.Builder
			r := &reporter{format: c.format, stdout: &lineWriter{w: &stdout}, stderr: &stderr}
			p := &tapPrinter{reporter: r, source: "q", bodies: c.bodies, missing: map[string]bool{}}
			for _, record := range records {
				if err := p.print(&goamqp.Message{Value: record}); err != nil {
					t.Fatal(err)
				}
				time.Sleep(600 * time.Millisecond) // skipped messages are reported at most once a second
			}
			p.finish()
			if diff := cmp.Diff([]string{c.stdout, c.stderr}, []string{stdout.String(), stderr.String()}); diff != "" {
				t.Errorf("%s (-want +got):\n%s", c.format, diff)
			}
		})
	}
}

func TestBodyOfEachKind(t *testing.T) {
	for _, c := range []struct {
		m            goamqp.Message
		text, tapped string
		size         int
	}{
		{goamqp.Message{}, "", "", 0},
		{goamqp.Message{Data: [][]byte{[]byte("ab"), []byte("c")}}, "abc", "abc", 3},
		{goamqp.Message{Value: []byte("ab")}, "ab", "ab", 2},
		{goamqp.Message{Value: int32(7)}, "7", "7", 0},
		{goamqp.Message{Sequence: [][]any{{"a", "b"}}}, "[[a b]]", `["a", "b"]`, 0},
		{goamqp.Message{Sequence: [][]any{{"a"}, {"b"}}}, "[[a] [b]]", `["a", "b"]`, 0},
	} {
		if text, tapped, size := bodyText(&c.m), tappedBody(&c.m), bodySize(&c.m); text != c.text || tapped != c.tapped || size != c.size {
			t.Errorf("got %q, %q, %d; want %q, %q, %d", text, tapped, size, c.text, c.tapped, c.size)
		}
	}
}

func TestBinaryValuesInJSON(t *testing.T) {
	got := toJSON(&goamqp.Message{
		Data: [][]byte{{0xff}}, Properties: &goamqp.MessageProperties{MessageID: []byte{1, 0xab}, CorrelationID: uint64(7), UserID: []byte("alice")},
		ApplicationProperties: map[string]any{"binary": []byte{0xcd}, "number": int32(1)},
	})
	want := jsonMessage{
		Type: "message", Body: "/w==", Encoding: "base64", Size: 1, ID: "01ab", RequestID: "7", UserID: "alice",
		Properties: map[string]any{"binary": "cd", "number": int32(1)}, Annotations: map[string]any{}, DeliveryAnnotations: map[string]any{},
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

// The bar is redrawn every second, and is erased before a hint and at the end.
func TestProgressBarOnATerminal(t *testing.T) {
	const half = "|sent 10 of 20  [############------------] 50%  "
	for total, want := range map[uint64]string{
		0:  "|sent 10  10/s|sent 10  0/s|sent 10  0/s|sent 10 messages; stuck\n|sent 10  0/s|",
		20: half + "10/s  2s left" + half + "0/s  3s left" + half + "0/s  4s left|sent 10 messages; stuck\n" + half + "0/s  5s left|",
		1:  "sent 10 messages; stuck\n",
	} {
		synctest.Test(t, func(t *testing.T) {
			var stderr strings.Builder
			r := &reporter{verb: "sent", person: true, total: total, stderr: &stderr, start: time.Now()}
			r.count(10, 0)
			stop := r.follow(t.Context(), func() string { return "stuck" })
			time.Sleep(4500 * time.Millisecond)
			stop()
			if got := strings.ReplaceAll(stderr.String(), "\r\x1b[K", "|"); got != want {
				t.Errorf("total %d:\n got %q\nwant %q", total, got, want)
			}
		})
	}
}

func TestBenchAddsUpItsPairs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var stdout strings.Builder
		b := &benching{reporter: &reporter{format: "json", stdout: &lineWriter{w: &stdout}, start: time.Now()}}
		pairs := []*pair{{sent: 5, outcomes: map[string]uint64{"accepted": 3, "released": 2}}, {sent: 6, outcomes: map[string]uint64{"accepted": 4, "modified": 2}}}
		for i, p := range pairs {
			for _, n := range []uint64{1, 0, 0, 0, 0} {
				p.check.see(n)
			}
			for n := range 25 { // durations below 64 ns are exact
				p.latency.add(time.Duration(50 - 25*i - n))
			}
		}
		b.reporter.count(10, 1000)
		time.Sleep(2 * time.Second)
		err := b.conclude(context.Background(), nil, pairs)
		const want = `{"type":"report","messages":10,"bytes":1000,"seconds":2,"messages_per_second":5,"bytes_per_second":500,` +
			`"latency":{"p50_us":0.025,"p90_us":0.045,"p99_us":0.05,"p99.9_us":0.05,"max_us":0.05},` +
			`"outcomes":{"accepted":7,"modified":2,"released":2},"lost":7,"duplicates":6,"out_of_order":2}` + "\n" +
			"7 messages were lost, 6 arrived twice, 2 arrived out of order, and 4 were not accepted"
		if got := fmt.Sprint(stdout.String(), err); got != want {
			t.Errorf("\n got %s\nwant %s", got, want)
		}
	})
}

// A receiver that prints bodies mentions a large message after three seconds, and then at most every ten.
func TestNotesAboutAnArrivingMessage(t *testing.T) {
	for quiet, want := range map[bool]string{false: "a message is arriving: 1.0 MiB so far\na message is arriving: 2.0 MiB so far\n", true: ""} {
		synctest.Test(t, func(t *testing.T) {
			var stderr strings.Builder
			r := &receiving{reporter: &reporter{stderr: &stderr, quiet: quiet}}
			r.meter.In.Add(5 << 20)
			r.deliveryEnded()
			time.AfterFunc(4*time.Second, func() { r.meter.In.Add(1 << 20) })
			time.AfterFunc(7*time.Second, func() { r.meter.In.Add(1 << 20) })
			ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
			defer cancel()
			r.arriving(ctx)
			if got := stderr.String(); got != want {
				t.Errorf("quiet %v: got %q, want %q", quiet, got, want)
			}
		})
	}
}

func TestHowFarAResubmissionCame(t *testing.T) {
	s := &sending{template: &template{resubmit: true}, count: unknown, reporter: &reporter{}, outstanding: newOutstanding(1)}
	s.end(9, 0, &goamqp.StateReleased{}, nil)
	s.end(4, 0, &goamqp.StateRejected{}, nil)
	s.end(5, 0, &goamqp.StateAccepted{}, nil)
	s.end(6, 0, nil, context.Canceled)
	s.reporter.count(3, 0)
	const first = "; the first that was not accepted was rejected: no reason given"
	want := []string{
		"3 messages settled, but only 1 accepted" + first + "; 1 more was sent, and may have been processed",
		"Accepted before that: 1 message; 1 more may have been processed" + first,
	}
	if diff := cmp.Diff(want, []string{s.progress(), s.beforeError()}); diff != "" || s.failure != context.Canceled {
		t.Errorf("failure %v (-want +got):\n%s", s.failure, diff)
	}
}

func TestErrorAfterOnlyRejections(t *testing.T) {
	s := &sending{template: &template{}, count: 3, reporter: &reporter{}, outstanding: newOutstanding(1)}
	s.end(0, 0, &goamqp.StateRejected{}, nil)
	s.reporter.count(1, 0)
	const want = ". Accepted before that: 0 messages; the first that was not accepted was rejected: no reason given"
	if err := s.verdict(t.Context(), &goamqp.ConnError{}); err == nil || !strings.HasSuffix(err.Error(), want) {
		t.Errorf("got %v, want an error that ends in %q", err, want)
	}
}

func TestErrorAfterPresettledMessages(t *testing.T) {
	s := &sending{template: &template{}, presettled: true, count: 3, reporter: &reporter{}, outstanding: newOutstanding(1)}
	s.outcomes[outcomePresettled]++
	const want = ". Sent before that: 1 message"
	if err := s.verdict(t.Context(), &goamqp.ConnError{}); err == nil || !strings.HasSuffix(err.Error(), want) {
		t.Errorf("got %v, want an error that ends in %q", err, want)
	}
}

func TestRoundedSizesAndTimes(t *testing.T) {
	got := []string{humanBytes(1023), humanBytes(3 << 29), humanBytes(2 << 40), shortTime(1234567 * time.Microsecond), humanTime(1234.567)}
	if diff := cmp.Diff([]string{"1023 B", "1.5 GiB", "2.0 TiB", "1.23s", "1.2346ms"}, got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}
