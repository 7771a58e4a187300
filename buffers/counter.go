package buffers

import (
	"math/bits"
	"runtime"
	"sync/atomic"
)

// A counter is a sum to which all cores add for each message. So that they do not contend for one cache line, it has
// stripes, like a per-CPU counter of Linux: a stripe passes its part on to the total only when the part exceeds a
// threshold, the slack.
type counter struct {
	_       cacheLine
	total   atomic.Int64
	_       cacheLine
	stripes [maxStripes]struct {
		part atomic.Int64
		_    cacheLine
	}
}

// cacheLine pads an int64 to a cache line.
type cacheLine [56]byte

const (
	maxStripes = 64
	// maxSlack is two reads of a connection with little traffic, in bytes.
	maxSlack = 16 << 10
)

// stripeCount is a power of two, at least twice the number of Ps.
var stripeCount = min(2<<bits.Len(uint(runtime.GOMAXPROCS(0)-1)), maxStripes)

// A stripe selects a part of each counter. A Chunk keeps its stripe, and sync.Pool keeps the Chunk with one P.
type stripe uint8

var lastStripe atomic.Uint32

func nextStripe() stripe { return stripe(int(lastStripe.Add(1)) & (stripeCount - 1)) }

func (c *counter) add(s stripe, n, slack int64) {
	part := &c.stripes[s%maxStripes].part
	if sum := part.Add(n); sum > slack || sum < -slack {
		c.total.Add(part.Swap(0))
	}
}

// estimate returns the total, which is off by at most the slack for each stripe. It is cheap, because the total seldom
// changes.
func (c *counter) estimate() int64 { return c.total.Load() }

// sum returns the total including all stripes. It is exact unless add runs concurrently.
func (c *counter) sum() int64 {
	n := c.total.Load()
	for i := range stripeCount {
		n += c.stripes[i].part.Load()
	}
	return max(n, 0)
}

// flush makes the estimate exact.
func (c *counter) flush() {
	for i := range stripeCount {
		c.total.Add(c.stripes[i].part.Swap(0))
	}
}
