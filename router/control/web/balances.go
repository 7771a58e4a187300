package web

import (
	"time"

	"sluice/links"
	"sluice/router/control/measure"
)

var (
	descMessages        = gauge("messages_total", "Messages and their copies, by how they ended. Each counts at one router only.", "outcome")
	descUnderWay        = gauge("messages_under_way", "Messages and copies that have not ended. Each counts at one router only.")
	descFailedAttempts  = gauge("failed_attempts_total", "Deliveries that local receivers rejected, released, modified or were lost with, even if redelivered.")
	descAborted         = gauge("deliveries_aborted_total", "Deliveries to clients and brokers that the router began and then aborted, except on link routes.")
	descStreamFallbacks = gauge("stream_fallbacks_total", "Messages that were forwarded incomplete despite wholeBytes, for lack of memory.")
	descAddressMessages = gauge("address_messages_total", "Messages and their copies, by how they ended. Each counts at one router only.", "address", "outcome")
)

// balances reports how messages have ended, in total and for the busiest addresses.
func (c *collection) balances(s *measure.Snapshot, f *folder, now time.Time) {
	for fate := range links.Fates {
		c.count(descMessages, s.Balance.Ended[fate], fate.String())
	}
	c.gauge(descUnderWay, float64(s.Balance.UnderWay()))
	c.count(descFailedAttempts, s.Balance.FailedAttempts)
	c.count(descAborted, s.Aborted)
	c.count(descStreamFallbacks, s.StreamFallbacks)

	shown, rest, _ := f.fold(len(s.Balances), func(i int, r *Row) {
		b := &s.Balances[i]
		r.Labels = append(r.Labels, label(b.Name))
		r.Counters = append(r.Counters, b.Ended[:]...)
		r.Activity, r.Folded = sum(b.Ended[:]), b.Name == other
	}, s.Balance.Ended[:], now)
	rest.Labels = []string{other}
	for _, r := range append(shown, rest) {
		for fate := range links.Fates {
			c.count(descAddressMessages, r.Counters[fate], r.Labels[0], fate.String())
		}
	}
}
