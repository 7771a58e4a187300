package transport

import (
	"testing"
	"time"
)

func TestNetworkBottleneckBetweenWrites(t *testing.T) {
	const period = int64(100 * time.Millisecond)
	for percent, want := range map[int64]Bottleneck{10: BottleneckNone, 90: BottleneckNetwork} {
		c := NewConn(Config{}, nil, nil)
		for i := range int64(30) {
			c.Unblock(i*period, i*period+period*percent/100)
		}
		if got := c.FlowStatus(30 * period).Bottleneck; got != want {
			t.Errorf("blocked for %d %% of the time: %v, want %v", percent, got, want)
		}
		if got := c.FlowStatus(50 * period).Bottleneck; got != BottleneckNone {
			t.Errorf("two seconds later: %v", got)
		}
	}
}
