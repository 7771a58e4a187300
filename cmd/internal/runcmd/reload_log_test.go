package runcmd

import (
	"strings"
	"testing"

	"github.com/rs/zerolog"

	"sluice/router/control/config"
)

func TestFailedReloadLogsWarningsAsWarnings(t *testing.T) {
	var out strings.Builder
	log := zerolog.New(&out)
	logUnread(&log, config.Problems{{Text: "odd", Warning: true}, {Text: "wrong"}})
	for _, want := range []string{`"level":"warn","message":"configuration: odd"`, `"level":"error","message":"configuration: error: wrong"`, `"mistakes":1`} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("%s is missing from\n%s", want, &out)
		}
	}
}
