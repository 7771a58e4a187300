package filter

import (
	"bytes"
	"fmt"
	"math"
	"strings"
	"testing"

	"sluice/amqp"
	"sluice/amqp/encoding"
)

// filterSet encodes pairs of descriptor and value.
func filterSet(t testing.TB, entries ...any) []byte {
	t.Helper()
	m := pairs(entries...)
	for i, e := range m {
		if f, ok := e.Key.(form); ok {
			e.Key = forms[f].code
		}
		m[i] = encoding.MapEntry{Key: amqp.Symbol(fmt.Sprint("key", i)), Value: encoding.Described{Descriptor: e.Key, Value: e.Value}}
	}
	b, err := encoding.AppendAny(nil, m)
	if err != nil {
		t.Fatal(err)
	}
	return b
}

func mustCompile(t *testing.T, entries ...any) Request {
	t.Helper()
	r, err := Compile(filterSet(t, entries...))
	if err != nil {
		t.Fatal(err)
	}
	return r
}

func TestEcho(t *testing.T) {
	known := []any{formSelector, " ", formNoLocal, "NoLocalFilter{}", formSelector, "a = 1"}
	r := mustCompile(t, append(known, amqp.Symbol("rabbitmq:stream-offset-spec"), "first")...)
	if !bytes.Equal(r.Echo, filterSet(t, known...)) || !bytes.Equal(r.EchoBlank, filterSet(t, known[:2]...)) || !r.NoLocal || r.Selection != `the selector "a = 1"` {
		t.Errorf("%+v", r)
	}
	if r := mustCompile(t, formSelector, nil, formSQL, "", formProperties, pairs()); r.Filter != nil || r.Selection != "" {
		t.Errorf("empty filters: %+v", r)
	}
	if r, err := Compile(filterSet(t, formSQL, "(", formSelector, "a =")); err == nil || r.Selection != `the SQL filter "("` || r.Echo != nil {
		t.Errorf("malformed filters: %+v, %v", r, err)
	}
}

func TestMapFilters(t *testing.T) {
	m := open(t, sample)
	for _, c := range []struct {
		form    form
		entries encoding.Map
		want    Result
	}{
		{formProperties, pairs(amqp.Symbol("group-id"), "g", "message-id", uint64(1), "user-id", []byte("guest"), "to", nil), Matched},
		{formProperties, pairs("content-type", amqp.Symbol("&p:text/"), "creation-time", encoding.Timestamp(1e11)), Matched},
		{formProperties, pairs("group-id", "g", "subject", "bus"), NoMatch},
		{formProperties, pairs("to", "&p:"), NoMatch},
		{formApplication, pairs("s", "&s:ed", "amp", "&&x", "i", uint8(7), "T", true, "nil", nil, "d", nil), Matched},
		{formApplication, pairs("s", "&p:r_"), NoMatch},
		{formApplication, pairs("i", "7"), NoMatch},
		{formApplication, pairs("U", nil), NoMatch},
		{formApplication, pairs("ulong", uint64(math.MaxUint64-1)), NoMatch},
	} {
		if f := roundTrip(t, mustCompile(t, c.form, c.entries).Filter); f.Match(m) != c.want {
			t.Errorf("%v: want %d", f, c.want)
		}
	}
}

func TestRefusals(t *testing.T) {
	long := func(n int) string { return "a='" + strings.Repeat("x", n-4) + "'" }
	deep := func(n int) string { return strings.Repeat("(", n) + "a" + strings.Repeat(")", n) }
	var keys, filters []any
	for i := range MaxEntries + 1 {
		keys, filters = append(keys, fmt.Sprint(i), i), append(filters, formSQL, fmt.Sprint("a=", i))
	}
	for want, sets := range map[amqp.Condition][][]any{
		"": {
			{formSelector, long(MaxLength)}, {formSelector, deep(MaxDepth)}, {formApplication, pairs(keys[2:]...)}, filters[2:],
			{formSelector, strings.Repeat("a OR ", 300) + strings.Repeat("1+", 300) + "1=a"}, {formSelector, []byte("a")},
		},
		amqp.CondResourceLimitExceeded: {
			{formSelector, long(MaxLength + 1)}, {formSelector, long(MaxLength), formSQL, "a"}, {formApplication, pairs("a", long(MaxLength))},
			{formSelector, deep(MaxDepth + 1)}, {formSelector, strings.Repeat("NOT ", MaxDepth+1) + "a"}, {formSQL, strings.Repeat("-", MaxDepth+1) + "a=1"},
			{formApplication, pairs(keys...)}, filters,
		},
		amqp.CondInvalidField: {
			{formSelector, 1}, {formSQL, []byte{0xff}}, {formProperties, "a"}, {formProperties, pairs("priority", 1)},
			{formApplication, pairs(1, 1)}, {formApplication, pairs("a", []any{})}, {formApplication, pairs("a", "&x:")},
		},
	} {
		for _, entries := range sets {
			r, err := Compile(filterSet(t, entries...))
			if (err == nil) != (want == "") || err != nil && err.AMQP().Condition != want {
				t.Errorf("%.40v: %v, want %q", entries, err, want)
			}
			roundTrip(t, r.Filter)
		}
	}
}

func TestKeyIsCanonical(t *testing.T) {
	a := mustCompile(t, formSelector, " a = -1  or b", formApplication, pairs("x", true, "y", nil)).Filter
	b := mustCompile(t, amqp.Symbol("amqp:application-properties-filter"), pairs("y", nil, "x", true),
		amqp.Symbol("apache.org:selector-filter:string"), "a=-1 OR b", formSQL, "").Filter
	const wire = "\xc0\x1b\x04\x50\x01\xa1\x09a=-1 OR b\x50\x04\xc1\x09\x04\xa1\x01x\x41\xa1\x01y\x40"
	if a.Key() != wire || b.Key() != wire || a.String() != "(a = -1 OR b) AND x = true AND y exists" {
		t.Errorf("%v: %q and %q", a, a.Key(), b.Key())
	}
}

func TestUsesTime(t *testing.T) {
	for text, want := range map[string]bool{"a < UTC()": true, "h.ttl > 1": true, "h.delivery_count = 0": true, "h.priority > 1": false} {
		if mustParse(t, formSQL, text).UsesTime() != want {
			t.Errorf("%s: UsesTime is not %v", text, want)
		}
	}
}
