package management

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/rs/zerolog"

	"sluice/amqp/messaging"
)

// The requests of a client that does not read wait, and are answered as soon as it reads.
func TestAgent_RequestsWaitForTheirReader(t *testing.T) {
	manage(t, func(t *testing.T, b *bench) {
		const requests = 100
		x := b.dial("x", "$management", 1)
		defer x.c.Close()
		for id := range uint64(requests) {
			x.ask(id, "operation=READ", nil)
		}
		synctest.Wait()
		if n := x.count(messaging.StateAccepted); n < fewReplies || n == requests {
			t.Errorf("%d of %d requests were answered", n, requests)
		}
		began := time.Now()
		for id := range uint64(requests) {
			x.read(id)
		}
		synctest.Wait()
		if in, out := b.agent.Counts(); in != requests || out != requests || time.Since(began) >= tidyInterval {
			t.Errorf("%d requests and %d replies after %v", in, out, time.Since(began))
		}
	})
}

func TestAgent_WaitingRequestsAreRefusedInTheEnd(t *testing.T) {
	manage(t, func(t *testing.T, b *bench) {
		const requests = 100
		x := b.dial("x", "$management", 1)
		defer x.c.Close()
		for id := range uint64(requests) {
			x.ask(id, "operation=READ", nil)
		}
		time.Sleep(replyPatience - time.Second)
		if n := x.count(messaging.StateRejected); n != 0 {
			t.Errorf("%d requests were refused early", n)
		}
		time.Sleep(5 * time.Second)
		if answered, refused := x.count(messaging.StateAccepted), x.count(messaging.StateRejected); refused == 0 || answered+refused != requests {
			t.Errorf("%d requests were answered, and %d refused", answered, refused)
		}
	})
}

func TestReplyLinks_WhichGoesFirst(t *testing.T) {
	link := func(to string, moved int64, waiting int32, requests int) *replyLink {
		out := &replyLink{to: to, used: time.Now(), parked: make([]parked, requests)}
		out.moved.Store(time.Now().UnixNano() - moved*int64(time.Second))
		out.waiting.Store(waiting)
		return out
	}
	o := replyLinks{all: map[string]*replyLink{}}
	for _, out := range []*replyLink{link("idle", 0, 0, 0), link("stalled", 20, 1, 0), link("crowded", 10, 0, 5), link("busy", 0, 1, 1)} {
		o.all[out.to] = out
	}
	got := []string{o.longest().to, o.stalest(nil).to, o.stalest(func(x *replyLink) bool { return x.to != "idle" }).to}
	if diff := cmp.Diff([]string{"crowded", "idle", "stalled"}, got); diff != "" {
		t.Error(diff)
	}
}

func TestAgent_LogsWhoHasAsked(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log strings.Builder
		f := newFake(t)
		a := NewAgent(f, nil, zerolog.New(&log).Level(zerolog.InfoLevel))
		logged := func(request string, times int) string {
			log.Reset()
			for range times {
				a.answer(orPanic(decode(message(t, properties(request), nil))))
			}
			return log.String()
		}
		check := func(got, want string) {
			t.Helper()
			if got != want {
				t.Errorf("the log has\n%swant\n%s", got, want)
			}
		}
		check(logged("operation=READ", 1)+logged("operation=QUERY, entityType=dummy", 1), "")
		check(logged("operation=CREATE, type=dummy, name=d", 1), `{"level":"info","operation":"CREATE","type":"dummy","name":"d",`+
			`"replyTo":"amqp:/_topo/0/A/temp.1","message":"a management request has made a change"}`+"\n")
		clear(f.connections) // the client is at another router
		const failure = `{"level":"error","status":400,"replyTo":"amqp:/_topo/0/A/temp.1","message":"Error performing READ: No such entity type 'x'"}` + "\n"
		for range 2 {
			check(logged("operation=READ, type=x, name=y", 25), strings.Repeat(failure, 20))
			time.Sleep(time.Second)
		}
		a.RecordDenial(createListener("1"), "one")
		a.RecordDenial(createListener("2"), "two")
		check(a.denial(createListener("2")).Error(), "Forbidden: two")
		check(a.denial(createListener("2")).Error(), "Forbidden: the client has no right to make this change; the router's log names the rule")
		check(ErrNotFound.Error(), "Not Found")
	})
}

func TestLocalRequestsCountOnceEach(t *testing.T) {
	a := NewAgent(newFake(t), nil, zerolog.Nop())
	add := a.TrackLocal()
	change, read := createListener("1"), message(t, properties("operation=READ"), nil)
	large := message(t, properties("operation=CREATE"), strings.Repeat("x", maxRequest))
	for _, request := range [][]byte{change, change, read, large} {
		add(request)
	}
	got := fmt.Sprint(a.local.take(change), a.local.take(change), a.local.take(change), a.local.take(read), a.local.take(large), len(a.local.pending))
	if want := "true true false false false 0"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestEffectOfRequests(t *testing.T) {
	for request, want := range map[string]string{
		"operation=QUERY":                                    "",
		"operation=READ, type=connection":                    "",
		"operation=GET-LOG":                                  "",
		"operation=GET-PROBLEM-GROUPS":                       "",
		"operation=GET-LOGINS":                               "alters",
		"operation=CREATE":                                   "alters",
		"operation=DELETE, type=listener":                    "alters",
		"operation=UPDATE, type=connection":                  "alters closes",
		"operation=UPDATE, identity=connection/5":            "alters closes",
		"operation=CREATE, type=router.connection.linkRoute": "alters routes",
		"type=listener":                                      "alters closes",
	} {
		alters, closes, routes := Effect(message(t, properties(request), nil))
		if alters != strings.Contains(want, "alters") || closes != strings.Contains(want, "closes") || routes != strings.Contains(want, "routes") {
			t.Errorf("%s: alters %t, closes %t, routes %t; want %q", request, alters, closes, routes, want)
		}
	}
}
