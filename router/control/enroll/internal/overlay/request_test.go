package overlay

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"sluice/amqp/amqptest"
)

func TestAskCA_OverAnyTopology(t *testing.T) {
	names, pairs := "s0", ""
	for i := 1; i < 40; i++ {
		names += fmt.Sprint(" s", i)
		pairs += fmt.Sprintf([]string{" s%d>s%d", " s%[2]d>s%[1]d"}[i%2], i, i-1)
	}
	withRig(t, names+" e", func(r *rig) {
		r.connect(pairs + " e>s39")
		r.equal(r.ask("e", "any", ToCA), "s0:e")
		r.changeView(func(v *View) { v.CA = "s20" })
		r.equal(r.ask("s0", "any", ToCA)+" "+r.ask("e", "any", ToCA), "s20:s0 s20:e")
	})
}

func TestAskCA_FollowsFailures(t *testing.T) {
	withRig(t, "a b c d e", func(r *rig) {
		r.connect("b>c c>d d>b e>b e>a")
		first, second := r.connect("b>a"), r.connect("a>d")
		first()
		r.equal(r.ask("b", "any", ToCA), "a:b")
		second() // an edge site is no way
		r.equal(r.ask("b", "any", ToCA), "a:no-ca")
		r.equal(r.ask("a", "ca", ToAll), "a:a b:no-answer c:no-answer d:no-answer e:a")
		r.bytes.Store(0)
		time.Sleep(time.Minute)
		if n := r.bytes.Load(); n > 1<<10 {
			t.Errorf("the sites still count their distance: %d bytes", n)
		}
	})
}

func TestAsk_Origins(t *testing.T) {
	withRig(t, "a b c e e+", func(r *rig) {
		r.connect("b>a b>c e>b e+>c")
		for _, c := range [][4]string{
			{"a", "ca", "c", "c:a"},
			{"a", "ca", "e+", "e+:a"},
			{"a", "ca", "nobody", "nobody:no-answer"},
			{"a", "unknown", "c", "c:too-old"},
			{"b", "ca", "c", "c:denied"},
			{"c", "interior", ToAll, "a:c b:c c:c e:c e+:c"},
			{"e", "interior", ToCA, "a:denied"},
			{"e", "any", "b", "b:denied"},
			{"e", "any", "e", "e:e"},
		} {
			r.equal(r.ask(c[0], c[1], c[2]), c[3])
		}
		r.equal(show(r.sites["a"].Ask(r.ctx, Request{Kind: "ca", To: ToAll, Secret: []byte("!")})), "a:a! b:a! c:a! e:a e+:a!")
	})
}

func TestEdgeSiteSpeaksOnlyForItself(t *testing.T) {
	withRig(t, "a b offline e", func(r *rig) {
		r.connect("b>a")
		s := r.play("e", "b", false, frame{State: &state{Route: &route{CA: "a"}}})
		ask := frame{Op: opAsk, Name: "any", To: ToCA, Path: []string{"a"}, Timeout: 1000}
		s.send(ask)
		r.equal(string(s.next(opReply).body), "e")
		s.next(opDone)
		for _, change := range []func(*frame){
			func(f *frame) { f.Name = "ca" },
			func(f *frame) { f.To = ToAll },
			func(f *frame) { f.To = "b" },
			func(f *frame) { f.body = make([]byte, maxEdgeRequest+1) },
		} {
			f := ask
			change(&f)
			s.send(f)
			r.equal(s.next(opDone).Code != "", true)
		}
		r.equal(r.sites["a"].served.Load()+r.sites["b"].served.Load(), 1)

		r.wg.Go(func() {
			call := s.next(opAsk).Call
			for _, name := range []string{"offline", "b", "e"} {
				s.send(frame{Op: opReply, Call: call, Name: name, body: []byte("as " + name)})
			}
			s.send(frame{Op: opDone, Call: call})
		})
		r.equal(r.ask("a", "ca", ToAll), "a:a b:a offline:no-answer e:as offline")
	})
}

func TestEdgeSiteHasFewRequestsAtOnce(t *testing.T) {
	withRig(t, "a e", func(r *rig) {
		a := r.sites["a"]
		a.Handle("slow", Handler{From: FromAny, Serve: func(ctx context.Context, _ Request) ([]byte, error) {
			a.served.Add(1)
			<-ctx.Done()
			return nil, ctx.Err()
		}})
		s := r.play("e", "a", false, hello)
		for i := range 50 {
			s.send(frame{Op: opAsk, Call: uint64(i), Name: "slow", To: ToCA, Timeout: 1 << 62})
		}
		settle()
		r.equal(a.served.Load(), maxServingEdge)
		r.equal(s.next(opDone).Code, "busy")
	})
}

func TestAsk_SlowAndFailingSites(t *testing.T) {
	withRig(t, "a b c d offline", func(r *rig) {
		r.connect("b>a c>b d>c")
		began := time.Now()
		r.equal(r.ask("a", "ca", ToAll), "a:a b:a c:a d:a offline:no-answer")
		r.equal(time.Since(began), time.Duration(0))

		r.sites["b"].Handle("ca", Handler{Serve: func(context.Context, Request) ([]byte, error) { return nil, errors.New("broken") }})
		r.sites["d"].Handle("ca", Handler{Serve: func(context.Context, Request) ([]byte, error) { return make([]byte, MaxReplyToAll+1), nil }})
		r.play("offline", "b", false, hello) // never answers
		replies := r.sites["a"].Ask(r.ctx, Request{Kind: "ca", To: ToAll})
		r.equal(show(replies), "a:a b:failed c:a d:failed offline:no-answer")
		r.equal(replies[1].Err, "broken")

		data, _ := json.Marshal(replies)
		var decoded []Reply
		r.equal(json.Unmarshal(data, &decoded), nil)
		r.equal(show(decoded), show(replies))
	})
}

// Whatever an edge site sends, it causes no panic and gets no secret.
func FuzzEdgeFrames(f *testing.F) {
	for _, header := range []string{`{"op":"fetch","name":"users"}`, `{"op":"ask","name":"any","to":"$ca","timeoutMs":-1}`, `{"op":"offer"}`, `{"op":"done","call":1}`, `{"op":"push","bodySize":4294967295}`} {
		f.Add(append([]byte{0, 0, 0, byte(len(header))}, header...))
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		if _, n, err := readFrame(bytes.NewReader(data)); err == nil && n > len(data) {
			t.Fatalf("%d bytes read of %d", n, len(data))
		}
		withRig(t, "a e", func(r *rig) {
			r.sites["a"].users.set(2, "verifier")
			s := r.play("e", "a", false, hello)
			_, _ = s.conn.Write(data)
			for f := range s.frames { // until the idle timeout
				if strings.Contains(string(f.body), "verifier") {
					t.Error("it got the secret")
				}
			}
		})
	})
}

func TestLargeFirstFrameIsNotKept(t *testing.T) {
	withRig(t, "a e", func(r *rig) {
		items := map[string]uint64{}
		for i := range maxHeader / 4 {
			items[fmt.Sprint(i)] = 1
		}
		r.play("e", "a", false, frame{State: &state{Items: items}})
		for _, l := range r.sites["a"].neighbours() {
			_, remote := l.status()
			r.equal(len(remote.Items), 0)
		}
	})
}

func TestEdgeThatDoesNotReadKeepsNobodyOut(t *testing.T) {
	withRig(t, "a e1 e2", func(r *rig) {
		r.sites["a"].Handle("large", Handler{From: FromAny, Serve: func(context.Context, Request) ([]byte, error) { return make([]byte, 8<<10), nil }})
		r.connect("e2>a")
		for range maxInbound {
			here, there := amqptest.NewPipe(4 << 10)
			r.serve("a", "e1", there, false)
			_ = writeFrame(here, hello)
			for call := range uint64(2 * maxServingEdge) {
				_ = writeFrame(here, frame{Op: opAsk, Call: call, Name: "large", To: ToCA, Timeout: MaxTimeout.Milliseconds()})
				synctest.Wait()
			}
		}
		r.equal(len(r.sites["a"].fromEdges), 0)
		r.equal(r.ask("e2", "any", ToCA), "a:e2")
	})
}
