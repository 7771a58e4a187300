package guarantees

import (
	"fmt"
	"testing"
	"time"
)

// A burst of pre-settled messages travels as one batch, which each subscription with a selector must split for itself.
func TestTopic_PresettledBurstMeetsManySelectors(t *testing.T) {
	for _, subscriptions := range []int{3, 40} {
		for _, line := range []string{"A", "A-B", "E-A"} {
			t.Run(fmt.Sprint(subscriptions, "/", line), func(t *testing.T) {
				c := queueLine(line)
				c.presettled = true
				f := fixture{addressKind: addressKind{target: event}}
				f.execute(t, c, func(f *fixture) {
					var plain []*worker
					for i := range subscriptions - 1 {
						plain = append(plain, f.worker(f.far, fmt.Sprintf("$share/s%d/%s", i, event), 100, 0))
					}
					selective := f.worker(f.far, events+"/#", 100, 0, withSelector("colour = 'blue'"))
					f.sleep(propagation)
					s := f.newSender()
					red := f.offer(s, 10, 100, traits{})
					blue := f.offer(s, 10, 100, traits{colour: "blue"})
					redAgain := f.offer(s, 10, 100, traits{})
					f.sleep(time.Second)
					f.wantReceived(selective, blue)
					for _, w := range plain {
						f.wantReceived(w, red, blue, redAgain)
					}
				})
			})
		}
	}
}
