package stat

import (
	"context"
	"math"
)

var network = &View{
	Name: "network", About: "RTT, throughput and bottleneck towards routers and brokers",
	typ:   "connection",
	names: connections.names,
	order: []string{"id"},
	few:   []string{"id", "container", "role", "rtt-ms", "in/s", "out/s", "window", "bottleneck"},
	keep:  func(r *Record) bool { return r.text("role") != "normal" },
	columns: []Column{
		of(text, "id", "identity"),
		of(text, "container", "container").cut(12),
		of(text, "host", "host").cut(15).rank(3),
		of(text, "role", "role").rank(2),
		made(rate, "rtt-ms", rttMillis, "rttMicroseconds"),
		of(size, "in/s", "bytesInPerSecond"),
		of(size, "out/s", "bytesOutPerSecond"),
		of(size, "window", "receiveWindowBytes").rank(1),
		of(text, "bottleneck", "bottleneck").marks(oneOf("memory-pool")),
	},
	none: "no router is connected to another router or to a broker",
	empty: func(_ context.Context, r Router) string {
		return "router " + r.ID + " is connected to no other router and to no broker"
	},
}

func rttMillis(r *Record) any {
	if micros, ok := r.number("rttMicroseconds"); ok {
		return math.Ceil(micros/100) / 10
	}
	return nil
}
