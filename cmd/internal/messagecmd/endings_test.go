package messagecmd

import (
	"context"
	"errors"
	"io"
	"os"
	"strings"
	"testing"

	goamqp "github.com/Azure/go-amqp"

	"sluice/cmd/internal/command/commandtest"
)

func TestOutcomesOutOfOrderNameTheFirstRefusal(t *testing.T) {
	o := outstanding{outcomes: map[string]uint64{}}
	o.end(5, 0, new(goamqp.StateModified), nil)
	o.end(3, 0, new(goamqp.StateReleased), nil)
	o.end(4, 0, new(goamqp.StateModified), nil)
	o.end(1, 0, new(goamqp.StateAccepted), nil)
	if o.refused != 3 || !strings.HasPrefix(o.refusal, "released") {
		t.Errorf("message %d: %s; want 3: released", o.refused, o.refusal)
	}
}

func TestProgressOfAnUnfinishedSend(t *testing.T) {
	for want, change := range map[string]func(*sending){
		"2 of 5 messages sent":    func(s *sending) { s.presettled = true },
		"2 messages settled":      func(s *sending) { s.count, s.template.resubmit = unknown, true },
		"2 of 5 messages settled": func(s *sending) { s.refusal = "rejected" },
		"2 of 5 messages settled, but only 1 accepted; the first that was not accepted was rejected": func(s *sending) {
			s.template.resubmit, s.refusal, s.outcomes[outcomeAccepted] = true, "rejected", 1
		},
		"2 of 5 messages settled; 1 more was sent, and may have been processed": func(s *sending) { s.outcomes[outcomeUnknown] = 1 },
		`2 of 5 messages settled; no receiver takes more messages from "q"`:     func(s *sending) { s.noCredit = true },
		`0 of 5 messages sent; no receiver takes messages from "q"`: func(s *sending) {
			s.noCredit = true
			s.reporter.messages.Store(0)
		},
	} {
		s := &sending{template: new(template), count: 5, address: "q", reporter: new(reporter), outstanding: &outstanding{outcomes: map[string]uint64{}}}
		s.reporter.messages.Store(2)
		if change(s); s.progress() != want {
			t.Errorf("got %q, want %q", s.progress(), want)
		}
	}
}

func TestInterruptedAttachIsNoRefusal(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if got := commandtest.ExitOf(notAttached(ctx, ctx.Err(), "q")); !strings.Contains(got, "interrupted while waiting") {
		t.Errorf("got %s", got)
	}
}

func TestWorkIsNotRepeatedWithoutAReason(t *testing.T) {
	interrupted, cancel := context.WithCancel(t.Context())
	cancel()
	lost, urls := new(goamqp.ConnError), []string{"amqp://127.0.0.1:0"}
	for name, c := range map[string]struct {
		ctx  context.Context
		urls []string
		err  error
	}{
		"done":           {t.Context(), urls, nil},
		"no --reconnect": {t.Context(), nil, lost},
		"interrupted":    {interrupted, urls, lost},
		"link is intact": {t.Context(), urls, io.ErrShortWrite},
	} {
		k := connector{urls: c.urls, noted: map[string]bool{}, note: func(text string) { t.Fatalf("%s: %s", name, text) }}
		if err := k.serve(c.ctx, "q", func() error { return c.err }); !errors.Is(err, c.err) {
			t.Errorf("%s: got %v, want %v", name, err, c.err)
		}
	}
}

func TestBodyFromAPipe(t *testing.T) {
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = r.Close() })
	_, err = w.WriteString("piped")
	if err := errors.Join(err, w.Close()); err != nil {
		t.Fatal(err)
	}
	if body, err := readBody("-", r); string(body) != "piped" || err != nil {
		t.Errorf("got %q and %v", body, err)
	}
}

func TestSkippedMessagesOfATapAreReportedOnce(t *testing.T) {
	for quiet, want := range map[bool]string{false: "skipped 3 messages\nskipped 1 message\n", true: ""} {
		var stderr strings.Builder
		p := tapPrinter{reporter: &reporter{quiet: quiet, stderr: &stderr}}
		for _, p.skipped = range []uint64{3, 4} {
			if err := p.printSkipped(); err != nil {
				t.Fatal(err)
			}
		}
		if stderr.String() != want {
			t.Errorf("quiet %t: got %q, want %q", quiet, stderr.String(), want)
		}
	}
}
