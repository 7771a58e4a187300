package management

import (
	"fmt"
	"strings"
	"testing"

	"sluice/router/control/config"
	"sluice/router/control/measure"
)

// A read-only edge router may make the requests that count as link routes, so no other operation may pass for one.
func TestOnlyLinkRoutesCountAsLinkRoutes(t *testing.T) {
	for operation, want := range map[string]bool{"CREATE": true, "DELETE": true, "RELOAD": false, "REATTACH": false} {
		alters, _, routes := Effect(message(t, m("operation", operation, "type", "org.apache.qpid.dispatch.router.connection.linkRoute"), nil))
		if !alters || routes != want {
			t.Errorf("%s: changes the router: %v, is about a link route: %v", operation, alters, routes)
		}
	}
}

func TestTraceCollectorIsShownWithoutCredentials(t *testing.T) {
	c := &config.Router{TraceCollector: "https://hunter1:hunter2@otel:4318/path?key=hunter3"}
	values := routerValues(c, &measure.Snapshot{Totals: new(measure.Totals)}, nil)
	if values["traceCollector"] != "https://xxxxx@otel:4318/path?xxxxx" || strings.Contains(fmt.Sprint(values, *c), "hunter") {
		t.Errorf("got %v of %v", values, *c)
	}
}
