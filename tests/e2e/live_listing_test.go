package e2e

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	peer "sluice/amqp/amqptest"
	"sluice/router/control/config"
	"sluice/router/control/management"
	"sluice/router/forward/traffic"
	"sluice/tests/harness/bubble"
)

// withReceivers returns a router with 20 connections, each with five receivers. Each address has one receiver.
func withReceivers(t *testing.T) (r *bubble.Router, clients []*peer.Peer) {
	r = bubble.New(t, bubble.Options{})
	for c := range 20 {
		p := r.Connect(fmt.Sprint("c", c))
		for handle := range uint32(5) {
			p.Attach(peer.Receiving(fmt.Sprint("l", handle), handle, fmt.Sprintf("a%d/%d", handle, c)))
			p.Write(peer.Flow(handle, 0, 1))
		}
		clients = append(clients, p)
	}
	wait(1)
	return r, clients
}

func TestLive_LinksInRanges(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, clients := withReceivers(t)
		st := r.Inside()
		first, more := st.FindLinks(management.LinkRange{Count: 7})
		if len(first) != 7 || !more {
			t.Fatalf("got %v, more: %v", first, more)
		}
		if _, numbered := st.Link(first[6] + 1); numbered {
			t.Error("a link beyond the range has a record")
		}
		matched, _ := st.FindLinks(management.LinkRange{Match: func(l management.LinkNames) bool {
			return l == management.LinkNames{Name: "l3", Key: "M0a3/19", Container: "c19"}
		}})
		if len(matched) != 1 {
			t.Fatalf("%d links match", len(matched))
		}
		for _, p := range clients[:12] { // so the next range consists of records of links that have gone
			p.Drop()
		}
		wait(1)
		var paged []uint64
		for next, more := (management.LinkRange{Count: 3}), true; more; {
			var ids []uint64
			ids, more = st.FindLinks(next)
			paged = append(paged, ids...)
			if len(ids) > 0 {
				next.After = ids[len(ids)-1]
			}
		}
		if all := st.Links(); len(all) != 40 || !slices.Equal(paged, all) || all[0] != matched[0] {
			t.Errorf("the ranges have %v, and the whole list has %v", paged, all)
		}
	})
}

func TestLive_NameFilters(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, _ := withReceivers(t)
		sendSized(r.Sender("producer", "a1/17"), 2, 10)
		sendSized(r.Sender("other", "a1/16"), 1, 10)
		st := r.Inside()
		all := st.Traffic()
		if len(all) != 100 || !slices.IsSortedFunc(all, func(a, b traffic.Address) int { return strings.Compare(a.Name, b.Name) }) {
			t.Errorf("got %+v, want 100 sorted rows", all)
		}
		wanted := func(name string) bool { return strings.HasSuffix(name, "/17") }
		rows, total := st.FindTraffic(wanted)
		want := slices.DeleteFunc(all, func(a traffic.Address) bool { return !wanted(a.Name) })
		if len(rows) != 5 || !slices.Equal(rows, want) || total != st.Balance() {
			t.Errorf("got %+v and %+v, want %+v and %+v", rows, total, want, st.Balance())
		}
		if keys := st.FindAddresses(wanted); fmt.Sprint(keys) != "[M0a0/17 M0a1/17 M0a2/17 M0a3/17 M0a4/17]" {
			t.Errorf("got %v", keys)
		}
	})
}

// A scan describes a work queue once, which takes one allocation and a walk over its message groups, however many senders wait.
func TestLive_ScanAsksAnAddressOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const senders = 200
		queue := bubble.Address()
		queue.Prefix, queue.WorkQueue = "jobs", true
		r := bubble.New(t, bubble.Options{Addresses: []config.Address{queue}})
		p := r.Connect("producer")
		for handle := range uint32(senders) {
			p.Attach(peer.Sending(fmt.Sprint("l", handle), handle, "jobs"))
		}
		wait(20)
		st := r.Inside()
		if l, _ := st.Link(st.Links()[0]); l.WaitsFor != "receiver" {
			t.Fatalf("the senders wait for %q", l.WaitsFor)
		}
		if n := testing.AllocsPerRun(3, func() { st.FindLinks(management.LinkRange{Count: 1}) }); n >= senders {
			t.Errorf("%v allocations for %d senders", n, senders)
		}
	})
}
