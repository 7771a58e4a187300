package admincmd

import (
	"strings"
	"testing"
	"testing/synctest"

	"sluice/cmd/internal/command/commandtest"
	"sluice/cmd/internal/management"
	"sluice/cmd/internal/management/agenttest"
)

// Only the unsettled messages of the connection's receivers go back.
func TestReportOfAClosedConnection(t *testing.T) {
	commandtest.StartSignalHandling()
	synctest.Test(t, func(t *testing.T) {
		manage := manageAt(t, &agenttest.Agent{
			Tables: map[string]*agenttest.Table{
				"connection": {Attributes: []string{"identity", "container"}, Rows: [][]any{{"1", "app"}, {"2", nil}}},
				"router.link": {Attributes: []string{"connectionId", "linkDir", "unsettledCount"}, Rows: [][]any{
					{"1", "out", int32(1)}, {"1", "out", int32(2)}, {"1", "in", int32(4)}, {"3", "out", int32(8)},
				}},
			},
			Operations: map[string]func(*management.Request) any{"UPDATE": func(r *management.Request) any { return r.Body }},
			Fail: func(r *management.Request) error {
				if r.Identity == "4" {
					return &management.StatusError{Code: 403}
				}
				return nil
			},
		})
		for line, want := range map[string]string{
			"close 1":  "closed the connection of app; 3 unsettled messages go to the next receiver",
			"close C2": "closed the connection of C2\nok",
			"close 3":  "the router has no connection 3",
			"close 4":  "403 Forbidden",
		} {
			if got := manage(line); !strings.Contains(got, want) {
				t.Errorf("%s: got %q, want %q", line, got, want)
			}
		}
	})
}
