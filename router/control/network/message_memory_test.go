package network

import (
	"bytes"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rs/zerolog"

	"sluice/buffers"
	"sluice/links"
	"sluice/router/address"
	"sluice/router/address/subscription"
	"sluice/router/control/mesh"
	"sluice/router/control/mesh/omitted"
	"sluice/router/forward"
	"sluice/router/peer/trunk"
)

// addressList returns a message to router B with that many keys of 100 bytes.
func addressList(keys int) *mesh.Message {
	u := &mesh.MAU{ID: "A", Absolute: true, Exist: slices.Repeat([]string{strings.Repeat("M", 100)}, keys), Hints: make([]int, keys)}
	return mesh.NewMessage("A", "amqp:/_topo/0/B/qdrouter.ma", u)
}

// limitMemory gives m a budget, and returns a function that reports the charged bytes and one that uses up the budget.
func limitMemory(t *testing.T, m *messageMemory) (used func() int, exhaust func()) {
	ledger, pool := newLedger(1 << 30)
	m.budget = ledger.Routing()
	before := pool.Charged()
	used = func() int { return int(pool.Charged() - before) }
	return used, func() {
		if !m.take(m.budget.Limit() - int64(used())) {
			t.Fatal("the budget is not available")
		}
	}
}

func TestGrowChargesLargeMessages(t *testing.T) {
	list, junk := addressList(1000).Append(nil), make([]byte, 40_000)
	for name, c := range map[string]struct {
		message, frame    []byte
		last              bool
		capacity, charged int
	}{
		"one small frame":         {nil, junk[:100], true, 100, 0},
		"a small first frame":     {nil, junk[:100], false, smallMessage, 0},
		"one large frame":         {nil, junk, true, 40_000 + traceBytes, 40_000 + traceBytes},
		"size in the first frame": {nil, list[:40_000], false, len(list) + traceBytes, len(list) + traceBytes},
		"size in earlier frames":  {list[:1000:1000], junk, false, len(list) + traceBytes, len(list) + traceBytes},
		"unknown size":            {nil, junk, false, 80_000 + traceBytes, 80_000 + traceBytes},
	} {
		var m messageMemory
		used, _ := limitMemory(t, &m)
		got := m.Grow(c.message, c.frame, c.last)
		equal(t, name+": capacity and charge", []int{cap(got), used()}, []int{c.capacity, c.charged})
		equal(t, name+": keeps the content", bytes.Equal(got, c.message), true)
		m.Release(m.Grow(got, junk, true))
		equal(t, name+": charge at the end", used(), 0)
	}

	var m messageMemory
	m.Release(m.Grow(nil, junk, true))
	equal(t, "decodes without a budget", m.canDecode(list), true)
	_, exhaust := limitMemory(t, &m)
	exhaust()
	equal(t, "refuses large and small", []bool{m.Grow(nil, junk, true) == nil, m.Grow(nil, junk[:9], true) == nil}, []bool{true, false})
}

func TestLettersAreChargedUntilTheirLastHolderEnds(t *testing.T) {
	var m messageMemory
	used, exhaust := limitMemory(t, &m)
	large := addressList(400)
	m.encode(addressList(1), false)
	m.encode(large, true)
	equal(t, "charge for small and urgent letters", used(), 0)

	l := m.encode(large, false)
	size := cap(l.bytes)
	l.holders.Add(1)
	l.release()
	equal(t, "charge with one holder left", used(), size)
	l.release()
	equal(t, "charge without holders", used(), 0)

	m.read = charged(m.Grow(nil, make([]byte, 2*size), true))
	m.encode(large, false)
	equal(t, "charge when a message is passed on", used(), 2*size+traceBytes)
	m.releaseRead()
	m.releaseRead()
	equal(t, "charge when only the letter is left", used(), size)

	exhaust()
	equal(t, "refuses large and small", []bool{m.encode(large, false) == nil, m.encode(addressList(1), false) == nil}, []bool{true, false})
}

func TestMessageToSeveralNeighboursIsChargedOnce(t *testing.T) {
	n, _ := testNetwork(t, 0)
	used, _ := limitMemory(t, &n.memory)
	n.trunks[1], n.trunks[2] = new(peer), new(peer)
	first, second := addressList(400), addressList(400)
	for _, o := range []mesh.Send{{Link: 1, Message: first}, {Link: 2, Message: first}, {Link: 3, Message: first}, {Link: 1, Message: second}} {
		n.send(o)
	}
	queued := slices.Concat(n.letters.to[1], n.letters.to[2])
	equal(t, "letters and charge", []int{len(queued), used()}, []int{3, 2 * cap(queued[0].bytes)})
	for _, l := range queued { // as the trunks do when they have sent them
		l.release()
	}
	n.letters.to = nil
	n.post()
	equal(t, "charge at the end", used(), 0)
}

func TestDroppedMessagesAreReported(t *testing.T) {
	n, _ := testNetwork(t, 0)
	var log bytes.Buffer
	n.cfg.Log = zerolog.New(&log)
	_, exhaust := limitMemory(t, &n.memory)
	exhaust()
	b, stranger := &peer{trunk: &trunk.Trunk{ID: 1}}, &peer{trunk: &trunk.Trunk{ID: 2}}
	n.trunks[1], n.trunks[2] = b, stranger
	n.hear(time.Time{}, news{kind: trunkMessage, trunk: stranger.trunk, message: links.ControlMessage{Discarded: true}})
	n.send(mesh.Send{Link: 1, Message: addressList(400)})

	const text = `","message":"a large routing message was dropped for lack of memory, and will be repeated; if this goes on, raise memoryLimit"}` + "\n"
	equal(t, "log", log.String(), `{"level":"warn","router":"`+text+`{"level":"warn","router":"B`+text)
	equal(t, "received and lost", []uint64{stranger.received, b.lost}, []uint64{1, 1})
	equal(t, "report", n.memory.omitted(n.memory.droppedAt),
		[]omitted.Group{{Kind: omitted.RoutingMessages, Count: 2, Limit: "256 MiB of memory for routing messages", Router: "B", Memory: true}})
	equal(t, "later report", n.memory.omitted(n.memory.droppedAt.Add(dropsLast)), nil)
}

func TestSummaryLimits(t *testing.T) {
	for limit, want := range map[int64]int{0: 64 << 20, 16 << 20: 4 << 20, 1 << 30: 64 << 20} {
		var s summaries
		pool := new(buffers.Pool)
		pool.SetLimit(limit)
		s.fit(pool)
		equal(t, "limit of compiled filters", s.maxCompiled, want)
	}
	n, _ := testNetwork(t, 0)
	equal(t, "fits", []bool{n.summaryFits("M0a", 1<<20-1, 1), n.summaryFits("M0a", 1<<20, 1), n.summaryFits("M0a", 2<<20, 0)}, []bool{true, false, true})

	a := n.cfg.Table.Acquire(mobile("a"))
	defer a.Forsake()
	n.summaries.unannounced["M0a"] = waitingSummary{a, 100}
	n.summaries.announcedBytes = maxAnnouncedBytes
	n.announceWaitingSummaries(time.Time{})
	equal(t, "without room", n.summaries.omitted(), []omitted.Group{{Kind: omitted.LocalSummaries, Count: 1, Limit: "1 MiB of announced filters"}})
	n.summaries.announcedBytes = 0
	n.unsummarized.Store("M0a", nil)
	equal(t, "unsummarized before", n.Unsummarized("M0a"), true)
	n.announceWaitingSummaries(time.Time{})
	equal(t, "with room", n.summaries.omitted(), nil)
	equal(t, "unsummarized without filtered receivers", n.Unsummarized("M0a"), false)
}

func TestWhichAddressesMaySummarize(t *testing.T) {
	n, _ := testNetwork(t, 0)
	for text, c := range map[string]struct {
		distribution forward.Distribution
		want         bool
	}{"all": {forward.Multicast, true}, "work": {forward.Balanced, false}, subscription.Prefix + "x": {forward.Balanced, true}} {
		a := n.cfg.Table.AcquireAs(mobile(text), func(address.Address) forward.Treatment { return forward.Treatment{Distribution: c.distribution} })
		equal(t, text, maySummarize(a), c.want)
		a.Forsake()
	}
}
