package bubble

import (
	"io"
	"testing"
	"testing/synctest"
	"time"
)

func TestLinkBandwidthAndStall(t *testing.T) {
	for _, bandwidth := range []int64{256e3, 100e6} {
		synctest.Test(t, func(t *testing.T) {
			link := &Link{RTT: 300 * time.Millisecond, Bandwidth: bandwidth}
			a, b := link.Pipe()
			defer func() { _, _ = a.Close(), b.Close() }()
			start := time.Now()
			link.Stall(2 * time.Second)
			go func() { _, _ = a.Write(make([]byte, bandwidth/4)) }()
			if _, err := io.CopyN(io.Discard, b, bandwidth/8); err != nil {
				t.Fatal(err)
			}
			if got, want := time.Since(start), 3150*time.Millisecond; (got - want).Abs() > 50*time.Millisecond {
				t.Errorf("%d bit/s: took %v, want %v", bandwidth, got, want)
			}
		})
	}
}
