package shutdown

import (
	"time"

	"sluice/links"
)

// Messages to topics may wait until the router has learnt the subscriptions after its start, or until their sender's own subscription
// is in force. They have reached no address, and their sender may have left. The shutdown lets them wait for a while, and then has
// them published while there is still time to deliver them or to hand them over.

// withholdTime is for how long such messages may go on waiting.
const withholdTime = 3 * time.Second

// withholds reports whether such messages exist.
func (s *shutdown) withholds() bool {
	return s.State.Shared.Startup.HasWaiters() || s.State.Shared.Table.Ledger.Withheld.Any()
}

// limitWithholding ends the wait of these messages when their time is up.
func (s *shutdown) limitWithholding() {
	if time.Since(s.times.began) < s.times.scaled(withholdTime) {
		return
	}
	if startup := s.State.Shared.Startup; startup.HasWaiters() {
		s.Log.Warn().Msg("the router stops just after its start, and publishes the waiting messages although it may not know all subscriptions yet")
		startup.Set(links.StartupOver)
	}
	s.State.Shared.Table.Ledger.Withheld.Release()
}
