package java

import (
	"fmt"
	"io"
	"net"
	"slices"
	"strconv"
	"testing"
)

// BenchmarkSend compares persistent sends through one router with a direct
// connection, and with a bare TCP relay, which shows the price of any extra hop.
// An iteration sends for a second on each path, in rotating
// order, and the metrics are medians over the iterations. Broker, router and
// client are separate processes. "fsync" is Artemis's default journal; without
// it the broker answers at once, which is the worst case for an extra hop.
func BenchmarkSend(b *testing.B) {
	for _, fsync := range []bool{true, false} {
		b.Run(fmt.Sprint("fsync=", fsync), func(b *testing.B) {
			const routed, waypoint = routedPrefix + ".bench", waypointPrefix + ".bench"
			broker := startBrokerProcess(b, "-XX:+UseParallelGC", "-Xmx2g", fmt.Sprint("-Dsluice.fsync=", fsync))
			router := oneRouter.connect(b, broker.port, linkRoutes(b, broker.port, "")+waypoints(b, []string{waypoint}))
			client := &runner{startJVM(b, []string{"-XX:+UseParallelGC"}, "sluice.runner.Server")}
			b.Cleanup(client.kill)
			for _, w := range []workload{
				{"persistent", routed, 1, 0},
				{"persistent/8producers", routed, 8, 0},
				{"persistent/waypoint", waypoint, 1, 0},
				{"transacted/1", routed, 1, 1},
				{"transacted/100", routed, 1, 100},
				{"transacted/100/waypoint", waypoint, 1, 100},
			} {
				b.Run(w.name, func(b *testing.B) { w.compare(b, client, broker, router.near) })
			}
		})
	}
}

type workload struct {
	name, queue      string
	producers, batch int // a batch of 0 means no transactions
}

func (w workload) compare(b *testing.B, client *runner, broker *brokerProcess, router string) {
	measure := func(listener string) (rate float64) {
		client.request(b, func(f []string) string {
			var err error
			rate, err = strconv.ParseFloat(f[0], 64)
			must(b, err)
			return ""
		}, "send", "amqp://"+listener, w.queue, strconv.Itoa(w.producers), strconv.Itoa(w.batch))
		broker.manage(w.queue, "removeAllMessages")
		return rate
	}
	const direct, relayed, routed = 0, 1, 2
	listeners := [...]string{direct: "127.0.0.1:" + broker.port, routed: router}
	listeners[relayed] = startRelay(b, listeners[direct])
	for i := range 2 * len(listeners) { // warms up the JIT compilers
		measure(listeners[i%len(listeners)])
	}
	var rates [len(listeners)][]float64
	var ofDirect, ofRelayed []float64
	for b.Loop() {
		n := len(ofDirect)
		for i := range listeners {
			path := (n + i) % len(listeners)
			rates[path] = append(rates[path], measure(listeners[path]))
		}
		ofDirect = append(ofDirect, rates[routed][n]/rates[direct][n])
		ofRelayed = append(ofRelayed, rates[routed][n]/rates[relayed][n])
	}
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(median(rates[direct]), "direct-msg/s")
	b.ReportMetric(median(rates[relayed]), "relayed-msg/s")
	b.ReportMetric(median(rates[routed]), "routed-msg/s")
	b.ReportMetric(100*median(ofDirect), "%-of-direct")
	b.ReportMetric(100*median(ofRelayed), "%-of-relay")
}

// startRelay returns the address of a listener that only copies bytes to and from target.
func startRelay(b *testing.B, target string) string {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	must(b, err)
	b.Cleanup(func() { _ = l.Close() })
	pipe := func(to, from net.Conn) {
		// The wrappers prevent splicing, which is slower for small writes.
		_, _ = io.Copy(struct{ io.Writer }{to}, struct{ io.Reader }{from})
		_ = to.Close()
	}
	go func() {
		for {
			in, err := l.Accept()
			if err != nil {
				return
			}
			out, err := net.Dial("tcp", target)
			if err != nil {
				_ = in.Close()
				continue
			}
			go pipe(out, in)
			go pipe(in, out)
		}
	}()
	return l.Addr().String()
}

func median(values []float64) float64 {
	slices.Sort(values)
	return values[len(values)/2]
}
