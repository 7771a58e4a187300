package web

import (
	"strconv"

	"sluice/router/control/measure"
)

// maxFlowSeries bounds the number of connections with series of their own. The oldest connections get them.
const maxFlowSeries = 1000

var (
	descWindowPoolUsed = gauge("window_pool_used_bytes", "Memory reserved for windows that have grown.")
	descWindowPoolSize = gauge("window_pool_size_bytes", "Memory available for the growth of windows.")

	descRTT        = gauge("connection_rtt_seconds", "Round-trip time to a router or broker, without queueing.", "peer", "role", "connection")
	descWindow     = gauge("connection_receive_window_bytes", "Largest session window granted to a router or broker.", "peer", "role", "connection")
	descThroughput = gauge("connection_throughput_bytes_per_second", "Recent throughput from (in) or to (out) a router or broker.", "peer", "role", "connection", "direction")
	descBottleneck = gauge("connection_bottleneck", "1 for the limit that binds on a connection to a router or broker.", "peer", "role", "connection", "limit")
)

// flows reports the window pool and the connections to routers and brokers.
func (c *collection) flows(s *measure.Snapshot) {
	c.gauge(descWindowPoolUsed, float64(s.WindowPoolUsed))
	c.gauge(descWindowPoolSize, float64(s.WindowPoolSize))
	// Connections are numbered per peer, so that reconnecting starts no new series.
	counts := map[[2]string]int{}
	for _, f := range s.Flows[:min(len(s.Flows), maxFlowSeries)] {
		peer := label(f.Peer)
		key := [2]string{peer, f.Role}
		counts[key]++
		n := strconv.Itoa(counts[key])
		if f.RTT > 0 {
			c.gauge(descRTT, f.RTT.Seconds(), peer, f.Role, n)
		}
		c.gauge(descWindow, float64(f.ReceiveWindow), peer, f.Role, n)
		c.gauge(descThroughput, f.RateIn, peer, f.Role, n, "in")
		c.gauge(descThroughput, f.RateOut, peer, f.Role, n, "out")
		c.gauge(descBottleneck, 1, peer, f.Role, n, f.Bottleneck)
	}
}
