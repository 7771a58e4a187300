package management

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"
	"unsafe"

	"sluice/amqp/encoding"
	"sluice/amqp/messaging"
	"sluice/buffers"
	"sluice/links"
	"sluice/router/forward/traffic"
)

// crowded is a router with many addresses, which counts how often they are listed.
type crowded struct {
	Router
	rows   []traffic.Address
	gone   map[string]bool
	pool   *buffers.Pool
	listed int
}

func (c *crowded) Memory() *buffers.Pool { return c.pool }

func (c *crowded) FindTraffic(f NameFilter) (rows []traffic.Address, total links.BalanceCounts) {
	c.listed++
	return filterTraffic(c.rows, f), total
}

func (c *crowded) FindAddresses(f NameFilter) (keys []string) {
	c.listed++
	for _, row := range filterTraffic(c.rows, f) {
		keys = append(keys, row.Name)
	}
	return keys
}

func (c *crowded) Address(key string) (Address, bool) { return Address{Key: key}, !c.gone[key] }

// newCrowded has the addresses a0 to a(n-1), in that order. The clock of its desk stands still.
func newCrowded(t testing.TB, r Router, n int) (c *crowded, d *Desk, now *time.Time) {
	c = &crowded{Router: r, pool: new(buffers.Pool), gone: map[string]bool{}}
	for i := range n {
		c.rows = append(c.rows, traffic.Address{Name: fmt.Sprint("a", i), Waiting: i % 7, Full: i == 5})
	}
	d, now = NewDesk(c), new(time.Unix(1e9, 0))
	d.now = func() time.Time { return *now }
	t.Cleanup(d.retained.clear)
	return c, d, now
}

// fetch returns the first column of a page, and the rest of the reply's body.
func fetch(t *testing.T, d *Desk, client, typ string, offset, count int, body encoding.Map) (first []string, rest string) {
	t.Helper()
	q, err := decode(message(t, m("operation", "QUERY", "entityType", typ, "offset", int32(offset), "count", int32(count)), body))
	if err != nil {
		t.Fatal(err)
	}
	q.replyTo = client
	r := d.answer(q)
	got, err := messaging.DecodeMessage(r.message(q))
	if err != nil || r.status != statusOK {
		t.Fatal(err, r.text)
	}
	answer := got.Body.(encoding.Map)
	for _, row := range answer[1].Value.([]any) {
		first = append(first, fmt.Sprint(row.([]any)[0]))
	}
	for _, e := range answer[2:] {
		rest += fmt.Sprintf("%v=%v ", e.Key, e.Value)
	}
	return first, strings.TrimSpace(rest)
}

func columns(names ...any) encoding.Map { return m("attributeNames", names) }

func TestPagesShareOneList(t *testing.T) {
	for typ, lists := range map[string]int{"traffic": 1, "router.address": 1, "": 2} {
		c, d, _ := newCrowded(t, newFake(t), 2000)
		all, _ := fetch(t, d, "x", typ, 0, 0, columns("identity"))
		c.listed = 0
		var paged [2][]string
		for offset := 0; offset <= len(all); offset += 100 {
			for i, client := range []string{"x", "y"} {
				page, _ := fetch(t, d, client, typ, offset, 100, columns("identity"))
				paged[i] = append(paged[i], page...)
			}
		}
		if !slices.Equal(paged[0], all) || !slices.Equal(paged[1], all) || c.listed != 2*lists || c.pool.Charged() != 0 {
			t.Errorf("%q: %d and %d of %d rows from %d lists, and %d bytes are left", typ, len(paged[0]), len(paged[1]), len(all), c.listed, c.pool.Charged())
		}
		if page, _ := fetch(t, d, "z", typ, 1234, 3, columns("identity")); !slices.Equal(page, all[1234:1237]) {
			t.Errorf("%q: a page without a cursor is %v, want %v", typ, page, all[1234:1237])
		}
	}
}

// qdstat stops at the first short page.
func TestPagesStayFull(t *testing.T) {
	c, d, _ := newCrowded(t, newFake(t), 8)
	fetch(t, d, "x", "router.address", 0, 3, columns("key"))
	c.gone["a1"], c.gone["a4"] = true, true
	second, _ := fetch(t, d, "x", "router.address", 3, 3, columns("key"))
	third, _ := fetch(t, d, "x", "router.address", 6, 3, columns("key"))
	if got := fmt.Sprint(second, third); got != "[a3 a5 a6] [a7]" {
		t.Error(got)
	}
}

func TestCursorsAreBounded(t *testing.T) {
	c, d, now := newCrowded(t, newFake(t), 2000)
	lists := func(client string, offset int) int {
		c.listed = 0
		fetch(t, d, client, "traffic", offset, 1, columns("address"))
		return c.listed
	}
	lists("x", 0)
	one := c.pool.Charged()
	if one < 2000*100 || lists("y", 1) != 1 || lists("x", 1) != 0 || lists("x", 1) != 1 {
		t.Errorf("a cursor of %d bytes must serve only the next page of its own client", one)
	}
	*now = now.Add(cursorIdle)
	if d.retained.expire(*now); c.pool.Charged() != 0 {
		t.Errorf("idle cursors hold %d bytes", c.pool.Charged())
	}
	renewals := 0
	for offset := range 30 {
		renewals += lists("x", offset)
		*now = now.Add(cursorLifetime / 20)
	}
	if renewals != 2 {
		t.Errorf("%d lists in one and a half lifetimes", renewals)
	}
	for i := range 2 * maxRetained {
		lists(fmt.Sprint(i), 0)
	}
	if c.pool.Charged() != maxRetained*one {
		t.Errorf("%d cursors are kept", c.pool.Charged()/one)
	}
	c.pool.SetLimit(10 * one)
	if d.retained.expire(*now); c.pool.Charged() > 6*one {
		t.Errorf("%d cursors are kept while memory is short", c.pool.Charged()/one)
	}
	for i := range 20 {
		lists(fmt.Sprint(i), 0)
	}
	if n := c.pool.Charged() / one; n < 1 || n > 3 {
		t.Errorf("%d cursors are kept with memory for six", n)
	}
	d.retained.clear()
	c.pool.SetLimit(one)
	if lists("x", 0); c.pool.Charged() != 0 || lists("x", 1) != 1 {
		t.Error("a cursor is kept without memory for it")
	}
}

func TestSelection(t *testing.T) {
	_, d, _ := newCrowded(t, newFake(t), 5000)
	address := []any{"address"}
	where := func(conditions ...any) encoding.Map { return m("where", conditions) }
	for _, c := range []struct {
		body    encoding.Map
		want    string
		matched int
	}{
		{m("limit", int32(2)), "[a0 a1]", 5000},
		{m("orderBy", []any{"-address"}, "limit", int32(3)), "[a4999 a4998 a4997]", 5000},
		{m("orderBy", []any{"full", "-waiting", "-address"}, "limit", int32(3)), "[a5 a4997 a4990]", 5000},
		{m("orderBy", []any{"-waiting"}, "limit", int32(3)), "[a6 a13 a20]", 5000},
		{m("orderBy", []any{"distribution"}, "limit", int32(2)), "[a0 a1]", 5000},
		{where(m("attributes", []any{"distribution", "address"}, "in", []any{"a70", "a7", "A8"})), "[a7 a70]", 2},
		{where(m("attributes", []any{"full"}, "in", []any{"true"})), "[a5]", 1},
		{where(m("attributes", []any{"waiting"}, "in", []any{"6"})), "[a6 a13 a20 a27]", 714},
		{where(m("attributes", address, "in", []any{})), "[]", 0},
		{where(m("attributes", address, "contains", []any{"A499", "1234"}), m("attributes", address, "contains", []any{"a4990", "99"}, "not", true)), "[a1234]", 1},
		{append(where(m("attributes", address, "contains", []any{"a499"})), m("orderBy", []any{"-address"}, "limit", int32(3))...), "[a4999 a4998 a4997]", 11},
	} {
		body := append(columns("address"), c.body...)
		rows, summary := fetch(t, d, "x", "traffic", 0, 2, body)
		more, _ := fetch(t, d, "x", "traffic", 2, 2, body)
		if got := fmt.Sprint(append(rows, more...)); got != c.want || summary != fmt.Sprint("listed=5000 matched=", c.matched) {
			t.Errorf("%v: %s, %s; want %s of %d", c.body, got, summary, c.want, c.matched)
		}
	}
	if rows, _ := fetch(t, d, "x", "", 0, 0, append(columns("name"), where(m("attributes", []any{"key"}, "in", []any{"a9"}))...)); fmt.Sprint(rows) != "[a9]" {
		t.Errorf("of all types: %v", rows)
	}
	for _, c := range []struct {
		body encoding.Map
		want string
	}{
		{m("limit", int32(-1)), "'limit' must be"},
		{m("totals", "yes"), "'totals' must be"},
		{m("orderBy", "address"), "'orderBy' must be"},
		{m("orderBy", slices.Repeat(address, maxTerms+1)), "at most 8"},
		{m("orderBy", []any{"adress"}), "'adress'"},
		{m("where", "address"), "'where' must be"},
		{where(m("attributes", address, "topic", strings.Repeat("x", maxTopic+1))), "at most 2048 bytes"},
		{where(m("attributes", address)), "condition 1 of"},
		{where(m("attributes", address, "in", address), m("attributes", address, "like", address)), "condition 2 of"},
		{where(m("attributes", address, "in", address, "contains", address)), "condition 1 of"},
	} {
		for _, typ := range []string{"traffic", ""} {
			if status, text, _ := ask(t, d, m("operation", "QUERY", "entityType", typ), c.body); status < statusBadRequest || !strings.Contains(text, c.want) {
				t.Errorf("%v: %d %s", c.body, status, text)
			}
		}
	}
}

// Totals count each message once, while addresses come and go and counts dip.
func TestTrafficTotals(t *testing.T) {
	c, d, _ := newCrowded(t, newFake(t), 0)
	for _, step := range []struct{ a, b, want uint64 }{{100, 0, 0}, {110, 5, 15}, {0, 7, 17}, {0, 3, 17}, {0, 8, 18}, {0, 1, 18}, {0, 2, 18}, {4, 3, 23}} {
		c.rows = slices.DeleteFunc([]traffic.Address{
			{Name: "a", Counts: traffic.Counts{FromClients: step.a}}, {Name: "b", Counts: traffic.Counts{FromClients: step.b}, Waiting: 2},
		}, func(a traffic.Address) bool { return a.Name == "a" && step.a == 0 })
		_, summary := fetch(t, d, "x", "traffic", 0, 0, m("totals", true, "limit", int32(1)))
		if !strings.Contains(summary, fmt.Sprintf("{fromClients %d}", step.want)) || !strings.Contains(summary, "{waiting 2}") {
			t.Errorf("%+v: %s", step, summary)
		}
	}
}

func TestTrafficTotals_SayWhenMemoryIsShort(t *testing.T) {
	c, d, _ := newCrowded(t, newFake(t), 2000)
	for i := range c.rows {
		c.rows[i].FromClients = 1
	}
	for i, step := range []struct {
		limit      int64
		incomplete bool
	}{{0, false}, {smallRetained, false}, {smallRetained, true}, {0, true}, {0, false}} {
		c.pool.SetLimit(step.limit)
		_, summary := fetch(t, d, "x", "traffic", 0, 0, m("totals", true, "limit", int32(1)))
		if strings.Contains(summary, "{incomplete true}") != step.incomplete {
			t.Errorf("request %d: %s", i, summary)
		}
	}
}

// The names of a list share blocks of memory, so each name of an older list would hold a whole block.
func TestTrafficTotalsKeepOnlyTheLastList(t *testing.T) {
	c, d, now := newCrowded(t, newFake(t), 0)
	for range 2 {
		c.rows = []traffic.Address{{Name: strings.Clone("orders"), Counts: traffic.Counts{FromClients: 1}}}
		fetch(t, d, "x", "traffic", 0, 0, m("totals", true))
	}
	readings, _ := d.retained.take(readingsKey, *now).([]reading)
	if len(readings) != 1 || unsafe.StringData(readings[0].name) != unsafe.StringData(c.rows[0].Name) {
		t.Errorf("the readings %v do not have the name of the last list", readings)
	}
}

func FuzzSelection(f *testing.F) {
	seed, _ := encoding.AppendAny(nil, m("orderBy", []any{"-waiting"}, "limit", int32(2), "totals", true,
		"where", []any{m("attributes", []any{"address"}, "contains", []any{"a"}), m("attributes", []any{"name"}, "in", []any{"b"}, "not", true)}))
	f.Add(seed)
	f.Fuzz(func(t *testing.T, b []byte) {
		decoder := encoding.NewDecoder(b)
		body, err := decoder.Any()
		if err != nil {
			return
		}
		_, d, _ := newCrowded(t, newFake(t), 10)
		if r := d.answer(&request{operation: "QUERY", entityType: "traffic", count: 3, body: body}); r.status >= statusInternalError {
			t.Error(r.text)
		}
	})
}
