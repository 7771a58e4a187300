package live

import (
	"time"

	"sluice/router/control/live/internal/problems"
)

// Reloaded notes the result of a reload. A failure is a problem until a reload succeeds.
func (st *State) Reloaded(failure error) {
	if failure == nil {
		st.reload.Store(nil)
		return
	}
	r := &problems.FailedReload{Since: time.Now(), Why: failure.Error()}
	if last := st.reload.Load(); last != nil {
		r.Since = last.Since
	}
	st.reload.Store(r)
}
