package mesh

import (
	"regexp"
	"testing"

	"sluice/tests/harness"
)

// A connection has the same name in all lines of a log, whichever part of the router writes them.
func TestLog_Connections(t *testing.T) {
	t.Parallel()
	m := harness.StartMesh(t, harness.Pair().WithEdge("edge", "A"))
	m.Router("A").WaitLog("is a neighbour", 1)
	m.Router("edge").WaitLog("is connected to an interior router", 1)
	named := regexp.MustCompile(`conn=\S*`)
	for _, name := range []string{"A", "edge"} {
		for _, is := range named.FindAllString(m.Router(name).Log(), -1) {
			if !regexp.MustCompile(`^conn=C\d+$`).MatchString(is) {
				t.Errorf("%s writes %s", name, is)
			}
		}
	}
}
