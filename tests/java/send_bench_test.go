package java

import (
	"fmt"
	"slices"
	"strconv"
	"testing"
)

// BenchmarkSend compares persistent sends through one router with a direct
// connection. An iteration sends for a second on each path, in alternating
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
	listeners := [2]string{"127.0.0.1:" + broker.port, router}
	for i := range 4 { // warms up the JIT compilers
		measure(listeners[i%2])
	}
	var rates [2][]float64
	var ratios []float64
	for b.Loop() {
		n := len(ratios)
		for _, i := range []int{n % 2, 1 - n%2} {
			rates[i] = append(rates[i], measure(listeners[i]))
		}
		ratios = append(ratios, rates[1][n]/rates[0][n])
	}
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(median(rates[0]), "direct-msg/s")
	b.ReportMetric(median(rates[1]), "routed-msg/s")
	b.ReportMetric(100*median(ratios), "%")
}

func median(values []float64) float64 {
	slices.Sort(values)
	return values[len(values)/2]
}
