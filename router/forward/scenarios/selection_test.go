package scenarios

import (
	"fmt"
	"testing"

	"sluice/amqp"
	. "sluice/amqp/amqptest"
	"sluice/amqp/encoding"
	"sluice/amqp/frames"
	"sluice/router/address"
	"sluice/router/forward"
)

func selecting(tb testing.TB, selector string) *frames.Attach {
	attach := Receiving("in", 0, "q")
	if selector == "" {
		return attach
	}
	value := encoding.Described{Descriptor: amqp.Symbol("apache.org:selector-filter:string"), Value: selector}
	var err error
	if attach.Source.Filter, err = encoding.AppendAny(nil, encoding.Map{{Key: amqp.Symbol("selector"), Value: value}}); err != nil {
		tb.Fatal(err)
	}
	return attach
}

// BenchmarkResubscribe is the detach and attach of one of many receivers of an address with selectors.
func BenchmarkResubscribe(b *testing.B) {
	for _, c := range []struct {
		name     string
		selector func(i int) string
	}{
		{"plain", func(int) string { return "" }},
		{"same", func(int) string { return "k = 1" }},
		{"between", func(i int) string { return fmt.Sprintf("k BETWEEN %d AND %d", 10*i, 10*i+9) }},
	} {
		for _, n := range []int{2000, 20_000} {
			b.Run(fmt.Sprint(c.name, "/", n), func(b *testing.B) {
				rt := newRouter(forward.Multicast)
				open(b, rt, selecting(b, "other = 1"))
				ends, again := make([]*end, n), make([][]byte, n)
				for i := range ends {
					attach := selecting(b, c.selector(i))
					ends[i], again[i] = open(b, rt, attach), Wire(Detach(0, true), attach)
				}
				b.ReportAllocs()
				for i := 0; b.Loop(); i++ {
					ends[i%n].write(again[i%n])
				}
				if got := rt.Table.Find(address.Parse("q", rt.Identity)).Receivers(); got != n+1 {
					b.Fatalf("%d receivers are attached", got)
				}
			})
		}
	}
}
