package transport

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"sluice/amqp"
	"sluice/amqp/frames"
	"sluice/amqp/messaging"
)

func TestHeartbeatOnlyOnAnIdleOpenConnection(t *testing.T) {
	for name, c := range map[string]struct {
		state        connState
		queued, want int
	}{
		"idle":             {stateOpened, 0, frames.HeaderSize},
		"frame queued":     {stateOpened, 20, 20},
		"before the login": {stateSASL, 0, 0},
	} {
		conn := &Conn{state: c.state, control: make([]byte, c.queued)}
		if conn.Heartbeat(); len(conn.control) != c.want {
			t.Errorf("%s: %d bytes are queued, want %d", name, len(conn.control), c.want)
		}
	}
}

func TestCongestedByUnreadAnswers(t *testing.T) {
	for queued, want := range map[int]bool{leastControl: false, controlLimit: false, controlLimit + 1: true} {
		if (&Conn{control: make([]byte, queued)}).Congested() != want {
			t.Errorf("%d bytes: got %t", queued, !want)
		}
	}
}

func TestCutoffDiscardsOnlyWhatTheSenderRepeats(t *testing.T) {
	for name, c := range map[string]struct {
		stopped bool
		first   frames.Transfer
		want    bool
	}{
		"unsettled":    {true, frames.Transfer{}, true},
		"not stopped":  {false, frames.Transfer{}, false},
		"pre-settled":  {true, frames.Transfer{Settled: true}, false},
		"with a state": {true, frames.Transfer{State: messaging.Accepted}, false},
	} {
		cut := cutoff{unsettled: c.stopped}
		first := cut.discards(&c.first, true)
		if later := cut.discards(&frames.Transfer{Settled: c.want}, false); first != c.want || later != c.want {
			t.Errorf("%s: discards the first frame: %t, and a later one: %t", name, first, later)
		}
	}
}

func TestFlowsBeforeTheAnswerAreMerged(t *testing.T) {
	credit := func(n uint32, echo bool) frames.Flow {
		return frames.Flow{HasLinkCredit: true, LinkCredit: n, Echo: echo}
	}
	for name, c := range map[string]struct{ first, second, want frames.Flow }{
		"less credit":        {credit(5, false), credit(3, false), credit(3, false)},
		"echo, then credit":  {frames.Flow{Echo: true}, credit(3, false), credit(3, true)},
		"credit, then echo":  {credit(5, false), frames.Flow{Echo: true}, credit(5, true)},
		"both, then neither": {credit(5, true), frames.Flow{}, credit(5, true)},
		"credit, then both":  {credit(5, false), credit(3, true), credit(3, true)},
	} {
		e := &Endpoint{session: &Session{conn: new(Conn)}, request: new(request)}
		e.keepFlow(&c.first)
		e.keepFlow(&c.second)
		if got := e.request.flow; got.LinkCredit != c.want.LinkCredit || got.Echo != c.want.Echo {
			t.Errorf("%s: credit %d, echo %t", name, got.LinkCredit, got.Echo)
		}
	}
}

func TestShortenedErrorEndsWithAWholeCharacter(t *testing.T) {
	fits := strings.Repeat("x", maxShortDescription)
	for text, want := range map[string]string{fits: fits, fits + "y": fits + "…", fits[1:] + "é": fits[1:] + "…"} {
		if got := shortened(&amqp.Error{Condition: amqp.CondNotFound, Description: text}); got.Description != want || got.Condition != amqp.CondNotFound {
			t.Errorf("%q becomes %v", text, got)
		}
	}
	if got := shortened(nil); got != nil {
		t.Errorf("no error becomes %v", got)
	}
}

func TestBriefStateKeepsTheOutcome(t *testing.T) {
	for kind, want := range map[messaging.StateKind]messaging.StateKind{
		messaging.StateAccepted: messaging.StateAccepted, messaging.StateReleased: messaging.StateReleased, messaging.StateOther: messaging.StateNone,
	} {
		if got := brief(messaging.DeliveryState{Kind: kind, Raw: make([]byte, 600)}); got.Kind != want || got.Raw != nil {
			t.Errorf("%v becomes %v with %d bytes", kind, got.Kind, len(got.Raw))
		}
	}
}

func TestConditionOfAnErrorThatEndsTheConnection(t *testing.T) {
	known := amqp.Errorf(amqp.CondDecodeError, "bad")
	if got := toConnError(fmt.Errorf("wrapped: %w", known)).Wire; got != known {
		t.Errorf("a wrapped AMQP error becomes %v", got)
	}
	if got := toConnError(errors.New("other")).Wire; got.Condition != amqp.CondInternalError || got.Description != "other" {
		t.Errorf("another error becomes %v", got)
	}
}

func TestOutputIsFullAtEachLimit(t *testing.T) {
	for name, c := range map[string]struct {
		o    Output
		want bool
	}{
		"below the limits": {Output{size: outputTarget - 1, vec: make([][]byte, maxVector-1)}, false},
		"bytes":            {Output{size: outputTarget - 1, unused: 1}, true},
		"pieces":           {Output{vec: make([][]byte, maxVector)}, true},
		"spent":            {Output{spent: true}, true},
	} {
		if c.o.Full() != c.want {
			t.Errorf("%s: got %t", name, !c.want)
		}
	}
}

func TestThrottledOnlyWithABurst(t *testing.T) {
	for _, c := range []struct {
		burst           int
		throttled, want bool
	}{{1000, true, true}, {1000, false, false}, {0, true, false}} {
		conn := new(Conn)
		if conn.Pace(c.burst, c.throttled); conn.throttled != c.want || conn.burst != c.burst {
			t.Errorf("%+v: burst %d, throttled %t", c, conn.burst, conn.throttled)
		}
	}
}

// A callback that never ran would leak the quota that the link has reserved.
func TestCallbacksOfALinkThatHasGoneRunAtOnce(t *testing.T) {
	e, calls := &Endpoint{state: endpointGone}, 0
	e.Reserve(func() { calls++ })
	e.DetachAndWait(true, nil, func(CloseCause) { calls++ })
	if calls != 2 {
		t.Errorf("%d of 2 callbacks have run", calls)
	}
}
