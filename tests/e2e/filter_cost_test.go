package e2e

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"sluice/amqp/encoding"
	"sluice/amqp/messaging"
	"sluice/router/control/config"
	"sluice/router/control/measure"
	"sluice/tests/harness/bubble"
	"sluice/tests/harness/slow"
	rawclient "sluice/tests/raw"
)

// costlySelector takes 180,000 steps for a costlyMessage, and selects those with k = 1. They all differ. Each _
// counts although the text is too short, so this takes little real time. In fake time a step takes 4 ns.
func costlySelector(i int) string {
	return fmt.Sprintf("text LIKE '%%a%s%%' OR k = 1 OR k = -%d", strings.Repeat("_", 2000), i+1)
}

func costlyMessage(to string, i, size int) []byte {
	m := rawclient.To(to)
	m.ApplicationProperties = encoding.Map{{Key: "text", Value: strings.Repeat("a", 90)}, {Key: "k", Value: int32(i % 2)}}
	return rawclient.Numbered(m, size, uint64(i))
}

// A costlyCase says how costly filters subscribe, and where their messages are sent.
type costlyCase struct{ source, target string }

var costlyCases = map[string]costlyCase{
	"multicast": {"all%.0s", "all"},
	"wildcard":  {"t/*%.0s", "t/a"},
	"shared":    {"$share/s%s/t/a", "t/a"},
}

// inCostlyNets runs a test for each case, at one router and with every kind of hop.
func inCostlyNets(t *testing.T, patience time.Duration, test func(*testing.T, *filterNet, costlyCase)) {
	o := bubble.Options{Addresses: []config.Address{
		{Prefix: "t", Distribution: config.Topic, MulticastPatience: patience},
		{Prefix: "all", Distribution: config.Multicast, MulticastPatience: patience},
	}}
	for name, c := range costlyCases {
		for _, shape := range []string{"one", "edges"} {
			if testing.Short() && (shape == "edges" || name == "wildcard") { // the race detector makes steps very slow
				continue
			}
			t.Run(name+"/"+shape, func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) { test(t, newCostlyNet(t, o, shape), c) })
			})
		}
	}
}

func newCostlyNet(t *testing.T, o bubble.Options, shape string) *filterNet {
	if shape == "one" {
		r := bubble.New(t, o)
		return &filterNet{r.Mesh(), t, r, r}
	}
	m := bubble.NewMesh(t, o, "A", "B").Line()
	n := &filterNet{m, t, m.AddEdge(o, "E"), m.AddEdge(o, "F")}
	n.first.Join(m.Router("A"))
	n.last.Join(m.Router("B"))
	m.Settle()
	return n
}

// subscribeCostly attaches receivers with costly selectors at the last router.
func (n *filterNet) subscribeCostly(s *rawclient.Session, c costlyCase, from, to int) (logs []*numberLog) {
	for i := from; i < to; i++ {
		logs = append(logs, logNumbers(s, fmt.Sprintf(c.source, fmt.Sprint(i)), withSelector(costlySelector(i))))
	}
	return logs
}

// sendCostly sends messages in the background, as credit allows. Every fifth of the first ten is a stream.
func sendCostly(out *rawclient.Sender, to string, count int) {
	go func() {
		for i := range count {
			size := 10
			if i < 10 && i%5 == 1 {
				size = 400_000
			}
			if out.Send(costlyMessage(to, i, size), false) != nil {
				return
			}
		}
	}()
}

func numbersBelow(count, first, step int) (list []int) {
	for i := first; i < count; i += step {
		list = append(list, i)
	}
	return list
}

func slowFilters(r *bubble.Router) []measure.Problem {
	synctest.Wait()
	return slices.DeleteFunc(r.Inside().Problems(), func(p measure.Problem) bool { return p.Kind != measure.SlowFilters })
}

// No fake time passes in the reader of a connection, so what takes some was not evaluated there.
func TestFilterCost_OtherTrafficGoesAhead(t *testing.T) {
	inCostlyNets(t, 0, func(t *testing.T, n *filterNet, c costlyCase) {
		const count = 20
		costly := n.subscribeCostly(n.namedSession(n.last, "reader"), c, 0, 10)
		others := n.session(n.last)
		orders := logNumbers(others, "orders", rawclient.ReceiverOptions{Credit: 10})
		cheap := logNumbers(others, "all/other", withSelector("k = 7"))
		medium := logNumbers(others, "all/medium", withSelector(costlySelector(0)))
		wait(1)
		s := n.session(n.first)
		out := s.MustSender(c.target, rawclient.SenderOptions{Name: "out"})
		rest := s.MustSender("", rawclient.SenderOptions{Name: "rest"})
		wait(1)
		sendCostly(out, c.target, count)
		time.Sleep(20 * time.Millisecond)
		for _, to := range []string{"orders", "all/other"} {
			m := rawclient.To(to)
			m.ApplicationProperties = encoding.Map{{Key: "k", Value: int32(7)}}
			n.check(rest.Send(rawclient.Numbered(m, 10, 7), false))
		}
		n.check(rest.Send(costlyMessage("all/medium", 1, 10), false))
		time.Sleep(10 * time.Millisecond)
		synctest.Wait()
		orders.want(t, "another address", 7)
		cheap.want(t, "a cheap filter", 7)
		medium.want(t, "one costly filter of another connection", 1)
		if r := out.Result(); r.Accepted > count/2 {
			t.Errorf("%d messages have passed the costly filters already", r.Accepted)
		}
		wait(2)
		n.wantOutcomes(out, count, 0)
		for _, l := range costly {
			l.want(t, "a costly filter", numbersBelow(count, 1, 2)...)
		}
		n.Idle()
	})
}

func TestFilterCost_PatienceProtectsOtherReceivers(t *testing.T) {
	slow.UnderRace(t)
	inCostlyNets(t, time.Second, func(t *testing.T, n *filterNet, c costlyCase) {
		const count = 240 // which takes 7 s with all filters
		costly := n.subscribeCostly(n.namedSession(n.last, "reader"), c, 0, 40)
		innocent := logNumbers(n.session(n.last), fmt.Sprintf(c.source, "innocent"), withSelector("k = 0"))
		wait(1)
		out := n.sender(c.target)
		sendCostly(out, c.target, count)
		var found []measure.Problem
		for i := 0; i < 20 && (len(found) == 0 || !strings.Contains(found[0].Text, "skipped")); i++ {
			time.Sleep(500 * time.Millisecond)
			if found = slowFilters(n.last); len(found) == 0 && n.first != n.last && c == costlyCases["shared"] {
				found = slowFilters(n.first) // which publishes
			}
		}
		if len(found) != 1 || !strings.Contains(found[0].Text, "skipped") || found[0].Peers[0] != "reader" && found[0].Peers[0] != "router A" {
			t.Errorf("problems: %+v", found)
		}
		wait(1)
		innocent.want(t, "the other receiver", numbersBelow(count, 0, 2)...)
		wait(4)
		if found := slowFilters(n.last); len(found) > 0 {
			t.Errorf("without messages: %+v", found)
		}
		if got := costly[0].numbers; !slices.IsSorted(got) || len(got) >= count/2 {
			t.Errorf("a skipped receiver got %v", got)
		}
		costly[0].numbers = nil
		n.check(out.Send(costlyMessage(c.target, 1001, 10), false))
		wait(1)
		costly[0].want(t, "a receiver that was skipped", 1001)
		n.Idle()
	})
}

// Without patience nothing is lost, however many connections the filters have. The backlog ends with them.
func TestFilterCost_BacklogEndsWithItsCause(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n, c := newCostlyNet(t, topicOptions, "one"), costlyCases["multicast"]
		const count = 200 // which takes 9 s
		costly := n.subscribeCostly(n.namedSession(n.last, "heaviest"), c, 0, 20)
		for i := range 20 {
			costly = append(costly, n.subscribeCostly(n.namedSession(n.last, fmt.Sprint("reader-", i)), c, 20+2*i, 22+2*i)...)
		}
		innocent := logNumbers(n.session(n.last), "all", rawclient.ReceiverOptions{Credit: 100})
		out := n.sender("all")
		sendCostly(out, "all", count)
		wait(3)
		if found := slowFilters(n.last); len(found) != 1 || found[0].Peers[0] != "heaviest" || !strings.Contains(found[0].Text, "among 21 connections") {
			t.Errorf("problems: %+v", found)
		}
		for _, l := range costly {
			n.check(l.Detach())
		}
		time.Sleep(100 * time.Millisecond)
		wantProblems(t, "the filters have gone", n.last)
		innocent.want(t, "the other receiver", numbersBelow(count, 0, 1)...)
		n.Idle()
	})
}

// Small messages travel in runs, which a turn of the evaluator takes apart.
func TestFilterCost_RunsKeepTheirOrder(t *testing.T) {
	slow.UnderRace(t)
	sum := strings.Repeat("k+", 2000)
	inCostlyNets(t, 0, func(t *testing.T, n *filterNet, c costlyCase) {
		s := n.session(n.last)
		var logs []*numberLog
		for i := range 2 {
			logs = append(logs, logNumbers(s, fmt.Sprintf(c.source, fmt.Sprint(i)), withSelector(fmt.Sprintf("%s0 > 0 OR k = -%d", sum, i+1))))
		}
		wait(1)
		out := n.sender(c.target)
		for _, settled := range []bool{true, false} {
			for i := range 200 {
				m := &messaging.Message{ApplicationProperties: encoding.Map{{Key: "k", Value: int32(i % 2)}}}
				n.check(out.Send(rawclient.Numbered(m, 10, uint64(i)), settled))
			}
			wait(1)
			for _, l := range logs {
				l.want(t, fmt.Sprint("settled: ", settled), numbersBelow(200, 1, 2)...)
			}
		}
		n.wantOutcomes(out, 200, 0)
		n.Idle()
	})
}

// A stream that is aborted while it waits for filters reaches nobody, and holds nothing.
func TestFilterCost_AbortInTheBacklog(t *testing.T) {
	bubble.StreamAll(t)
	inCostlyNets(t, 0, func(t *testing.T, n *filterNet, c costlyCase) {
		logs := n.subscribeCostly(n.session(n.last), c, 0, 10)
		wait(1)
		out := n.sender(c.target)
		n.check(out.Send(costlyMessage(c.target, 1, 10), false))
		lost, w := io.Pipe()
		go func() {
			_, _ = w.Write(costlyMessage(c.target, 3, 400_000)[:100_000])
			time.Sleep(time.Millisecond)
			_ = w.CloseWithError(io.ErrUnexpectedEOF)
		}()
		if out.Stream(400_000, lost, false) == nil {
			t.Fatal("the stream is complete")
		}
		n.check(out.SendAbort())
		n.check(out.Send(costlyMessage(c.target, 5, 10), false))
		wait(2)
		for _, l := range logs {
			l.want(t, "a receiver", 1, 5)
		}
		n.Idle()
	})
}

func TestFilterCost_Replies(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newCostlyNet(t, topicOptions, "one")
		o := withSelector(costlySelector(0))
		o.Dynamic = true
		replies := logNumbers(n.session(n.last), "", o)
		to := replies.Address()
		out := n.sender(to)
		sendCostly(out, to, 20)
		wait(1)
		replies.want(t, "the client", numbersBelow(20, 1, 2)...)
		n.Idle()
	})
}

// Compiled summaries count at the connection that has brought them, within the memory limit. Messages arrive without them.
func TestFilterCost_SummariesAreCharged(t *testing.T) {
	slow.Test(t)
	const selectors, compiledBytes = 60, 70_000 // each, at least
	for _, limit := range []int64{0, 8 << 20} {
		synctest.Test(t, func(t *testing.T) {
			m := bubble.NewMesh(t, topicOptions, "A", "B").Line()
			a, b, e := m.Router("A"), m.Router("B"), m.AddEdge(topicOptions, "E")
			e.Join(a)
			if m.Settle(); limit > 0 {
				a.LeaveFree(limit)
			}
			for _, far := range []*bubble.Router{b, e} {
				n := &filterNet{m, t, a, far}
				held := func() (bytes int64) {
					for _, c := range a.Inside().All() {
						if c.Role != config.RoleNormal {
							bytes += c.Driver.Conn().Holder().Held()
						}
					}
					return bytes
				}
				before, charged, s := held(), a.Memory().Charged(), n.session(far)
				var logs []*numberLog
				for i := range selectors {
					logs = append(logs, logNumbers(s, "all", withSelector(strings.Repeat("k+", 700)+fmt.Sprint("0 = ", 700*i))))
				}
				wait(3)
				if got := held() - before; limit == 0 && got < selectors*compiledBytes*9/10 || limit > 0 && (got > limit/3 || got < compiledBytes) {
					t.Errorf("limit %d: the filters of %s count %d bytes", limit, far.ID, got)
				}
				message := &messaging.Message{ApplicationProperties: encoding.Map{{Key: "k", Value: int32(selectors - 1)}}}
				out := n.sender("all")
				if out.Credit() == 0 {
					t.Fatalf("limit %d: no credit", limit)
				}
				n.check(out.Send(rawclient.Numbered(message, 10, 1), false))
				n.Soon()
				logs[selectors-1].want(t, "the last receiver", 1)
				for _, l := range logs {
					n.check(l.Detach())
				}
				if wait(2); a.Memory().Charged()-charged > compiledBytes {
					t.Errorf("limit %d: %d bytes are left of the filters of %s", limit, a.Memory().Charged()-charged, far.ID)
				}
			}
		})
	}
}

// Each of these filters is too cheap to be left to its subscription. Together they take 9,000 steps for a message.
func TestFilterCost_ManyCheapSharedFilters(t *testing.T) {
	slow.UnderRace(t)
	for _, target := range []string{"t/a", ""} {
		synctest.Test(t, func(t *testing.T) {
			m := bubble.NewMesh(t, topicOptions, "A")
			n := &filterNet{m, t, m.AddEdge(topicOptions, "E"), m.Router("A")}
			n.first.Join(n.last)
			m.Settle()
			s := n.session(n.last)
			var first *numberLog
			for i := range 300 { // the time keeps the edge router from applying them
				o := withFilter(sqlFilterCode, fmt.Sprintf("text LIKE 'a%s' OR k = -%d OR UTC() < 0", strings.Repeat("_", 14), i+1))
				if i == 0 {
					o = withFilter(sqlFilterCode, "k = 1")
				}
				first = cmp.Or(first, logNumbers(s, fmt.Sprintf("$share/s%d/t/a", i), o))
			}
			orders := logNumbers(n.session(n.last), "orders", rawclient.ReceiverOptions{Credit: 10})
			wait(1)
			out, shop := n.sender(target), n.sender("orders")
			const count = 200
			publish := func(out *rawclient.Sender) {
				for i := range count {
					size := 10
					if i == 151 {
						size = 400_000
					}
					n.check(out.Send(costlyMessage("t/a", i, size), out.Attached().Name == "local"))
				}
			}
			publish(out)
			n.check(shop.Send(keyed(7, 10), false))
			synctest.Wait()
			orders.want(t, "another address", 7)
			n.wantOutcomes(out, count, 0)
			first.want(t, "from the edge router", numbersBelow(count, 1, 2)...)

			local := n.session(n.last).MustSender(target, rawclient.SenderOptions{Name: "local"})
			publish(local)
			n.check(local.Detach())
			n.Soon()
			first.want(t, "from a link that has left", numbersBelow(count, 1, 2)...)
			n.Idle()
		})
	}
}

// An edge router keeps its link up for the messages that a sender has left in the backlog.
func TestFilterCost_SenderLeavesAnEdgeRouter(t *testing.T) {
	slow.UnderRace(t)
	synctest.Test(t, func(t *testing.T) {
		n := newCostlyNet(t, topicOptions, "edges")
		n.subscribeCostly(n.session(n.first), costlyCases["multicast"], 0, 40)
		remote := logNumbers(n.session(n.last), "all", rawclient.ReceiverOptions{Credit: 100})
		wait(1)
		out := n.sender("all")
		for i := range 200 {
			n.check(out.Send(costlyMessage("all", 2*i, 10), true))
		}
		n.check(out.Detach())
		wait(8)
		remote.want(t, "a receiver at another router", numbersBelow(400, 0, 2)...)
		n.Idle()
	})
}

// Nothing is evaluated for a shared subscription that has ended, so its publisher goes on at once.
func TestFilterCost_SharedBacklogEndsWithItsSubscription(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newCostlyNet(t, topicOptionsWithoutKeeping, "one")
		const count = 200 // which takes 6 s
		costly := n.subscribeCostly(n.session(n.last), costlyCases["shared"], 0, 40)
		logNumbers(n.session(n.last), "t/a", rawclient.ReceiverOptions{Credit: 100})
		out := n.sender("t/a")
		sendCostly(out, "t/a", count)
		time.Sleep(200 * time.Millisecond)
		for _, l := range costly {
			n.check(l.Detach())
		}
		time.Sleep(100 * time.Millisecond)
		if r := out.Result(); r.Settled != count {
			t.Errorf("outcomes: %+v", r)
		}
		n.Idle()
	})
}

// No fake time passes in the reader of a connection, so one that takes some has waited for the evaluator.
func TestFilterCost_CompilingIsPaced(t *testing.T) {
	for name, selector := range map[string]string{"valid": strings.Repeat("k+", 2000) + "0 = 1", "invalid": strings.Repeat("k+", 2000)} {
		synctest.Test(t, func(t *testing.T) {
			n := newCostlyNet(t, topicOptions, "one")
			attach := func(selector string) time.Duration {
				s, began := n.session(n.last), time.Now()
				for i := range 20 {
					o := withSelector(selector)
					o.Name = fmt.Sprint(i)
					if _, err := s.Receiver("all", o); (err != nil) != strings.HasSuffix(selector, "+") {
						t.Fatalf("%s: %v", name, err)
					}
				}
				return time.Since(began)
			}
			if took := attach(selector); took < 20*time.Millisecond || took > 200*time.Millisecond {
				t.Errorf("%s: long selectors have taken %v", name, took)
			}
			if took := attach("k = 1"); took != 0 {
				t.Errorf("%s: the short selectors of another connection have taken %v", name, took)
			}
		})
	}
}
