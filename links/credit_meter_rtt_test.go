package links

import (
	"testing"
	"testing/synctest"
	"time"

	"sluice/amqp"
	"sluice/amqp/frames"
)

func TestMeteredLinkRTT(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := new(metered)
		for _, c := range []struct {
			name            string
			pause           time.Duration
			granted, echoed amqp.SequenceNo
			delay, want     time.Duration
		}{
			{"first sample", time.Second, 10, 10, 40 * time.Millisecond, 40 * time.Millisecond},
			{"too soon for another probe", 0, 20, 20, 80 * time.Millisecond, 40 * time.Millisecond},
			{"the limit does not rise", time.Second, 20, 20, 80 * time.Millisecond, 40 * time.Millisecond},
			{"moves by a quarter", time.Second, 30, 30, 80 * time.Millisecond, 50 * time.Millisecond},
			{"an older flow is no echo", time.Second, 40, 30, 10 * time.Millisecond, 50 * time.Millisecond},
			{"a lower limit cancels the probe", 0, 35, 40, time.Second, 50 * time.Millisecond},
		} {
			time.Sleep(c.pause)
			m.sending(&frames.Flow{DeliveryCount: c.granted})
			time.Sleep(c.delay)
			m.received(&frames.Flow{DeliveryCount: c.echoed})
			if got := time.Duration(m.rtt); got != c.want {
				t.Errorf("%s: %v, want %v", c.name, got, c.want)
			}
		}
	})
}
