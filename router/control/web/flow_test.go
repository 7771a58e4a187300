package web

import (
	"testing"
	"time"

	"sluice/router/control/measure"
)

func TestParallelConnectionsHaveTheirOwnSeries(t *testing.T) {
	s := measure.Snapshot{Flows: []measure.Flow{
		{Peer: "B", Role: "edge", RTT: 250 * time.Millisecond, Bottleneck: "network"},
		{Peer: "B", Role: "edge", Bottleneck: "none"},
	}}
	m := NewMetrics(2, func() measure.Snapshot { return s })
	want(t, scrape(t, m, "connection_rtt"), `connection_rtt_seconds{connection="1",peer="B",role="edge"} 0.25`)
	want(t, scrape(t, m, "connection_bottleneck"),
		`connection_bottleneck{connection="1",limit="network",peer="B",role="edge"} 1; `+
			`connection_bottleneck{connection="2",limit="none",peer="B",role="edge"} 1`)
}
