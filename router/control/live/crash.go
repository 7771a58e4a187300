package live

import (
	"fmt"
	"os"
	"time"

	"sluice/router/control/measure"
)

// crashListed is how long a crash is a problem after it was found, unless its report is deleted sooner.
const crashListed = 24 * time.Hour

func (f *finding) crash() {
	c := f.LastCrash
	if c == nil || f.now.Sub(c.Found) >= crashListed {
		return
	}
	if _, err := os.Stat(c.File); err != nil {
		return
	}
	f.add(measure.Problem{
		Kind: measure.Crashed, Type: "router", Entity: f.Router.ID, Name: f.Router.ID, Since: c.Time,
		Text:    fmt.Sprintf("router %s crashed on %s: %s", f.Router.ID, c.Time.UTC().Format("2 January 2006 15:04 UTC"), c.Cause),
		Advice:  "Report the bug with the file " + c.File + ", and delete that. See the log",
		Command: "sluice stat log ROUTER",
	})
}
