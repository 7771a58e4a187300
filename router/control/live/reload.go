package live

import (
	"fmt"
	"strings"
	"time"

	"sluice/router/control/measure"
)

type failedReload struct {
	since time.Time
	why   string
}

// Reloaded notes the result of a reload. A failure is a problem until a reload succeeds.
func (st *State) Reloaded(failure error) {
	if failure == nil {
		st.reload.Store(nil)
		return
	}
	r := &failedReload{time.Now(), measure.Cut(strings.ReplaceAll(failure.Error(), "\n", "; "), 2*maxAdvised)}
	if last := st.reload.Load(); last != nil {
		r.since = last.since
	}
	st.reload.Store(r)
}

func (f *finding) failedReload() {
	if r := f.reload.Load(); r != nil {
		f.add(measure.Problem{
			Kind: measure.FailedReload, Type: "router", Entity: f.Router.ID, Name: f.Router.ID, Since: r.since,
			Cause:  causeOf("reload", r.why), // routers that share a file
			Text:   fmt.Sprintf("router %s runs with earlier settings, and a restart may fail, because its last reload failed (%s)", f.Router.ID, r.why),
			Advice: "Correct the files, test them with sluice check, and reload again. See all errors", Command: "sluice stat log ROUTER",
		})
	}
}
