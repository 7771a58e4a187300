package links

import "testing"

// A link that the broker has answered can be replaced. One that it has not answered is not tried again.
func TestJournalStates(t *testing.T) {
	for state := range journalState(len(journalStates)) {
		attached := state == journalSending || state == journalIsolating || state == journalRetiring
		for event, legal := range map[journalEvent]bool{
			journalAnswered: !attached,
			journalEnded:    attached,
			journalRefused:  attached,
			journalResent:   state == journalIsolating,
			journalAborted:  attached && state != journalRetiring,
		} {
			j := journal{state: state}
			if j.step(event); (j.state != journalOff) != legal {
				t.Errorf("event %d in state %d leads to %d", event, state, j.state)
			}
		}
	}
}
