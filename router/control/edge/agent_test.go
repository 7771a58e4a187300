package edge

import (
	"bytes"
	"math"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/rs/zerolog"

	"sluice/amqp"
	"sluice/amqp/encoding"
	"sluice/amqp/transport"
	"sluice/router/address"
	"sluice/router/forward"
	"sluice/router/forward/table"
	"sluice/router/peer/admission"
	"sluice/router/peer/uplink"
)

func equal[T any](t *testing.T, what string, got, want T) {
	t.Helper()
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("%s (-want +got):\n%s", what, diff)
	}
}

// newAgent returns an agent that does not run. Its engine has the active uplink 1, and consumers for the keys.
func newAgent(keys ...string) (*Agent, *bytes.Buffer) {
	log := new(bytes.Buffer)
	addresses := table.New(func(address.Address) forward.Treatment { return forward.Treatment{} })
	a := NewAgent(&uplink.Shared{Router: &admission.Router{Table: addresses}}, zerolog.New(log))
	a.tell(news{event: Up{1}})
	a.tell(news{event: Usable{1}})
	for _, key := range keys {
		a.local[near{Proxy: consumer(key)}] = use{has: true}
	}
	a.take(time.Now())
	a.engine.Ready()
	return a, log
}

func consumer(key string) uplink.Proxy { return uplink.Proxy{Key: key, Direction: uplink.In} }

func refused(condition amqp.Condition, description string) transport.CloseCause {
	return transport.CloseCause{Remote: true, Err: &amqp.Error{Condition: condition, Description: description}}
}

func TestAgent_ListsRefusals(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, _ := newAgent("M0a", "M0b", "M0c", "M0d", "M0e")
		u, began := &uplink.Uplink{ID: 1}, time.Now()
		check := func(when string, want ...Refusal) {
			t.Helper()
			a.take(time.Now())
			equal(t, when, a.Refusals(), want)
		}
		forbidden := Refusal{consumer("M0a"), "forbidden", began}
		full := Refusal{Proxy: consumer("M0b"), Reason: strings.Repeat("x", 400)}
		other := Refusal{Proxy: consumer("M0c"), Reason: "amqp:not-found"}
		a.Lost(u, consumer("M0c"), refused(amqp.CondNotFound, ""))
		a.Lost(u, consumer("M0b"), refused(amqp.CondResourceLimitExceeded, strings.Repeat("x", 500)))
		a.Lost(u, consumer("M0a"), refused(amqp.CondUnauthorizedAccess, "forbidden"))
		a.Lost(u, consumer("M0d"), transport.CloseCause{Err: amqp.Errorf(amqp.CondInternalError, "by this router")})
		a.Lost(u, consumer("M0unused"), refused(amqp.CondNotFound, ""))
		a.Lost(&uplink.Uplink{ID: 2}, consumer("M0e"), refused(amqp.CondNotFound, ""))
		check("at first", forbidden, full, other)
		equal(t, "proxies that wait for room", a.engine.waiting.queue, []uplink.Proxy{consumer("M0b")})

		time.Sleep(time.Second)
		a.Lost(u, consumer("M0a"), refused(amqp.CondUnauthorizedAccess, "forbidden"))
		a.Down(&uplink.Uplink{ID: 2})
		check("after another refusal, and the end of a standby", forbidden, full, other)
		a.Answered(u, consumer("M0b"))
		a.local[near{Proxy: consumer("M0c")}] = use{}
		check("after one is attached, and one is not needed", forbidden)
		a.Down(u)
		check("without the uplink")
	})
}

func TestAgent_RetriesOnlyDeniedProxiesAfterAPolicyChange(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, _ := newAgent("M0denied", "M0missing")
		for range 4 { // 8 s
			a.Lost(&uplink.Uplink{ID: 1}, consumer("M0denied"), refused(amqp.CondUnauthorizedAccess, ""))
			a.Lost(&uplink.Uplink{ID: 1}, consumer("M0missing"), refused(amqp.CondNotFound, ""))
		}
		a.RetryDenied()
		a.take(time.Now())
		a.engine.Tick(time.Now().Add(time.Second))
		equal(t, "actions after a second", a.engine.Ready(), []Action{Add{1, consumer("M0denied")}})
		equal(t, "backoff of the other proxy", a.engine.addresses["M0missing"].backoff[uplink.In].delay, 8*time.Second)
	})
}

func TestAgent_Log(t *testing.T) {
	a, log := newAgent()
	u := &uplink.Uplink{ID: 1}
	a.Lost(u, consumer("M0a"), refused(amqp.CondNotFound, "gone"))
	a.Throttle = &zerolog.BasicSampler{N: 2}
	for range 2 {
		a.Lost(u, uplink.Proxy{Key: "M0b", Direction: uplink.Out}, transport.CloseCause{})
	}
	a.Unrouted(u, "orders", 403)
	a.actHere(Shut{})
	for _, ending := range []bool{false, true} {
		a.Ending = func() bool { return ending }
		a.actHere(Shut{})
	}
	const alone = `{"level":"warn","message":"edge: there is no connection to an interior router, so messages reach only receivers of this router"}`
	equal(t, "log", strings.Split(strings.TrimSpace(log.String()), "\n"), []string{
		`{"level":"info","condition":"amqp:not-found","description":"gone","conn":"C1","address":"a","dir":"in",` +
			`"message":"edge: the interior router has closed a link, and this router will open it again"}`,
		`{"level":"info","conn":"C1","address":"b","dir":"out","message":"edge: a link to the interior router was detached; reattaching"}`,
		`{"level":"warn","conn":"C1","name":"orders","status":403,` +
			`"message":"edge: the interior router refused a link route, so only clients of this router reach the broker"}`,
		alone, alone,
	})
}

func TestAgent_Status(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, _ := newAgent("M0a", "M0b", "M0c")
		began := time.Now()
		time.Sleep(time.Second)
		for _, key := range []string{"M0a", "M0b"} {
			a.engine.Step(time.Now(), Local{Proxy: uplink.Proxy{Key: key, Direction: uplink.Out}, Has: true})
		}
		a.engine.Ready()
		a.engine.Step(time.Now(), Up{2})
		a.engine.Step(time.Now(), Tracked{1, "M0a", true})
		a.report()
		equal(t, "status", a.Status(), &Status{Active: 1, Since: began, Usable: true, Idle: 1, In: 3, Out: 2, Tracked: 1})
	})
}

func TestAgent_HeartbeatsWithAStandby(t *testing.T) {
	for _, c := range []struct{ interval, maxSilence, want time.Duration }{
		{0, 0, time.Second}, {100 * time.Millisecond, 0, 100 * time.Millisecond}, {0, time.Minute, 2 * time.Second}, {time.Minute, time.Minute, 2 * time.Second},
	} {
		a, _ := newAgent()
		a.SetFailover(c.interval, c.maxSilence)
		e := a.engine
		e.Step(e.now, Up{2})
		e.Tick(e.Next())
		equal(t, "time to the next heartbeat", e.Next().Sub(e.now), c.want)
	}
}

func TestEngine_IgnoresNewsOfAStandby(t *testing.T) {
	now, p := time.Unix(1000, 0), consumer("M0a")
	e := NewEngine(now)
	for _, ev := range []Event{Up{1}, Up{2}, Usable{2}, Local{Proxy: p, Has: true}, Local{Proxy: p, Has: true}, Local{Proxy: consumer("M0b")}} {
		e.Step(now, ev)
	}
	equal(t, "queued addresses", e.work, []string{"M0a"})
	equal(t, "actions", e.Ready(), []Action{Activate{1}, Add{1, p}})
	for _, ev := range []Event{Answered{2, p}, Lost{2, p}, noRoom{Lost{2, p}}, Removed{2, p}, Busy{2, p}, Usable{1}, Usable{1}} {
		e.Step(now, ev)
	}
	equal(t, "later actions", e.Ready(), []Action{Open{}})
	in, _, _ := e.Counts()
	equal(t, "proxies, and unanswered ones", []int{in, e.pending}, []int{1, 1})
}

func TestEngine_RetriesOnlyProxiesThatStillWait(t *testing.T) {
	a, _ := newAgent("M0a", "M0b", "M0c")
	e := a.engine
	for _, key := range []string{"M0a", "M0b", "M0c"} {
		e.Step(e.now, noRoom{Lost{1, consumer(key)}})
	}
	e.Step(e.now, Local{Proxy: consumer("M0a")})
	e.Ready()
	e.retryOldest(1)
	equal(t, "actions", e.Ready(), []Action{Add{1, consumer("M0b")}})
	equal(t, "waiting", []bool{e.waits(consumer("M0a")), e.waits(consumer("M0b")), e.waits(consumer("M0c"))}, []bool{false, false, true})
	e.Tick(e.now.Add(minProbeInterval))
	equal(t, "actions of a probe", e.Ready(), []Action{Add{1, consumer("M0c")}})
	e.Step(e.now, Answered{1, consumer("M0b")})
	e.Step(e.now, Answered{1, consumer("M0c")})
	equal(t, "next probe when all are attached", e.waiting.probeAt, time.Time{})
}

func TestNumberReadsIntegers(t *testing.T) {
	for value, want := range map[any]int64{
		uint8(1): 1, uint16(2): 2, uint32(3): 3, uint64(4): 4, int32(5): 5, int64(6): 6, uint64(math.MaxUint64): 1 << 62, "7": -1,
	} {
		equal(t, "number", number(encoding.Map{{Key: int32(0), Value: int32(9)}, {Key: "other", Value: int32(9)}, {Key: "n", Value: value}}, "n"), want)
	}
}
