package guarantees

import (
	"slices"
	"testing"
	"time"

	"sluice/amqp/messaging"
	"sluice/router/control/config"
)

// The jobs have an absolute-expiry-time and no ttl. Their dead letters wait for a reader, and do not expire again.
func TestExpiry_MakesDeadLetters(t *testing.T) {
	expire := func(f *fixture) {
		f.worker(f.far, f.source, 0, 0)
		f.send(f.newSender(), 10, 100, traits{expiry: time.Now().Add(time.Second).UnixMilli()})
		f.sleep(6 * sweepInterval)
		reader := f.worker(f.far, dead, 100, 0)
		reader.onBytes = func(d delivery, payload []byte) {
			m, err := messaging.DecodeMessage(slices.Clone(payload))
			if err != nil || m.Header.HasTTL || m.Properties.HasAbsoluteExpiryTime {
				f.Errorf("the dead letter %q has an expiry, or is malformed: %v", payload, err)
			}
			d.message = f.messages[len(reader.received)]
			reader.onDelivery(d)
		}
		f.awaitReceived(3*sweepInterval, 10, reader)
	}
	runQueueScenarios(t, map[string]queueScenario{"Queued": {expire, config.Address{DeadLetterAddress: dead}}})
}
