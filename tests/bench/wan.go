package main

import (
	"time"

	"sluice/tests/harness"
)

// minRoundTrips is the minimum length of a round on a wide-area link, in round-trip times. It keeps the wait for the last
// outcome short compared with the round.
const minRoundTrips = 30

// A wan describes a simulated wide-area link. It delays AMQP credit and
// outcomes, but has no packet loss and no TCP slow start.
type wan struct {
	rtt       time.Duration // 0 for no simulation
	bandwidth int           // bytes per second in each direction; 0 for unlimited
}

var longLink = wan{rtt: 200 * time.Millisecond, bandwidth: 100e6 / 8}

// across returns an address that leads to target over the link.
func (d *deployment) across(link wan, target string) (addr string, err error) {
	if link.rtt == 0 {
		return target, nil
	}
	if d.proxy, err = harness.NewProxy(target); err != nil {
		return "", err
	}
	d.proxy.Delay(link.rtt/2, link.rtt/2)
	d.proxy.Bandwidth(link.bandwidth)
	return d.proxy.Addr(), nil
}
