package overlay

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestFloodsAreServedOnce(t *testing.T) {
	var fs floods
	offering, other := new(link), new(link)
	got := []bool{fs.claim("a", offering), fs.claim("a", other), fs.begin("a", other), fs.begin("a", offering), fs.begin("a", offering), fs.begin(strings.Repeat("x", 65), nil)}
	if diff := cmp.Diff([]bool{true, false, false, true, false, false}, got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
	for i := range maxFloods {
		fs.begin(fmt.Sprint(i), nil)
	}
	if len(fs.known) != maxFloods || len(fs.order) != maxFloods || fs.begin("0", nil) || !fs.begin("a", nil) {
		t.Errorf("%d floods are known, and %d queued; only the oldest should be forgotten", len(fs.known), len(fs.order))
	}
}

func TestRouteOrder(t *testing.T) {
	routes := []*route{{Hops: 1}, {Hops: 5}} // best first
	for i, a := range routes {
		for j, b := range routes {
			if a.betterThan(b) != (i < j) {
				t.Errorf("%+v is better than %+v: %v", a, b, i >= j)
			}
		}
	}
}

func TestEdgeSitesLearnNoDistance(t *testing.T) {
	n := &Node{route: &route{CA: "a", Hops: 3}}
	if edge, interior := n.routeFor(Site{Edge: true}), n.routeFor(Site{}); *edge != (route{CA: "a", Hops: 1}) || *interior != (route{CA: "a", Hops: 3}) {
		t.Errorf("got %+v for an edge site, and %+v for an interior one", edge, interior)
	}
}

func TestReadFrameLimits(t *testing.T) {
	if _, _, err := readFrame(strings.NewReader("\x00\x01\x00\x01{ }")); fmt.Sprint(err) != "a message of 65537 bytes exceeds the limit of 65536" {
		t.Errorf("long header: %v", err)
	}
	if _, _, err := readFrame(strings.NewReader("\x00\x00\x00\x0e" + `{"bodySize":2}x`)); !errors.Is(err, io.ErrUnexpectedEOF) {
		t.Errorf("short body: %v", err)
	}
}

func TestClosedCallTakesNoAnswers(t *testing.T) {
	var cs calls
	c := &call{allowed: 1}
	id := cs.open(c)
	cs.close(id)
	if cs.deliver(frame{Op: opReply, Call: id}); cs.take(c) != nil {
		t.Error("an answer was queued")
	}
}

func TestOnlyBusyIsProvisional(t *testing.T) {
	for err, want := range map[error]bool{nil: false, ErrBusy: true, ErrDenied: false} {
		if f := replyFrame("a", nil, err); f.provisional() != want {
			t.Errorf("%v: want %v", err, want)
		}
	}
	if toCA, toAll := refusalOfEdge(ToCA), refusalOfEdge(ToAll); !errors.Is(toCA, ErrBusy) || !errors.Is(toAll, ErrDenied) {
		t.Errorf("an edge site's requests are refused with %v and %v", toCA, toAll)
	}
}

func TestHandlerGetsTheRequest(t *testing.T) {
	withRig(t, "a b", func(r *rig) {
		r.connect("b>a")
		large := make([]byte, MaxReplyToAll+1)
		r.sites["b"].Handle("large", Handler{Serve: func(_ context.Context, q Request) ([]byte, error) {
			r.equal([]any{q.Kind, string(q.Body), string(q.Secret), q.From}, []any{"large", "body", "secret", Site{Name: "a"}})
			return large, nil
		}})
		q := Request{Kind: "large", To: "b", Body: []byte("body"), Secret: []byte("secret")}
		r.equal(bytes.Equal(r.sites["a"].Ask(r.ctx, q)[0].Body, large), true)
		q.To = ToAll
		r.equal(show(r.sites["a"].Ask(r.ctx, q)), "a:too-old b:failed")
	})
}

func TestRefusedItemIsReportedOnce(t *testing.T) {
	withRig(t, "a b", func(r *rig) {
		reports := make(chan string, 100)
		r.sites["b"].opts.Refused = func(item string, from Site, err error) { reports <- fmt.Sprint(item, " ", from.Name, " ", err) }
		r.sites["a"].document.set(2, "bad")
		r.connect("b>a")
		settle()
		if len(reports) != 1 {
			r.Fatalf("%d reports", len(reports))
		}
		r.equal(<-reports, "document a not signed")
	})
}
