//go:build poison

package forward

import (
	"testing"

	"sluice/buffers"
)

// The debug build checks the real locks, across packages.
func TestLockOrderIsChecked(t *testing.T) {
	var topics Topics
	var a Address
	a.mu.Lock()
	defer a.release()
	topics.mu.RLock()
	defer topics.mu.RUnlock()
	defer func() {
		const want = "BUG: forward.Address.mu is locked under forward.Topics.mu, against the order in links/doc.go"
		if p := recover(); p != want {
			t.Errorf("panic %q, want %q", p, want)
		}
	}()
	new(buffers.Pool).Waiting() // any lock may be held
	var other Address
	other.mu.Lock()
}
