package driver

import (
	"testing"

	"sluice/buffers"
)

// However many peers are paused, they bring no more together while no memory is free.
func TestPause_TurnsAreSpaced(t *testing.T) {
	const peers = 100
	var pool buffers.Pool
	pool.SetLimit(16 << 20)
	var d Driver
	for i := range peers {
		h := pool.NewHolder(buffers.Client, func() {})
		defer h.Close()
		h.Charge(1 << 20)
		defer h.Charge(-1 << 20)
		h.Wait()
		if d.holder = h; i == 12 && d.untilTurn() != pauseTurn {
			t.Errorf("with free memory, a turn comes after %v", d.untilTurn())
		}
	}
	if got := d.untilTurn(); got < peers*9/10*turnSpacing {
		t.Errorf("without free memory, a turn comes after %v", got)
	}
}
