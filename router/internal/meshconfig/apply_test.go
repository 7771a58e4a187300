package meshconfig

import (
	"strings"
	"testing"

	"github.com/rs/zerolog"

	"sluice/router/control/config"
)

func TestOnlyNewWarningsAreLogged(t *testing.T) {
	var log strings.Builder
	known := config.Problem{Pos: config.Position{File: "f", Line: 1}, Text: "old"}
	caused := config.Problem{Pos: config.Position{File: "f", Line: 2}, Text: "new"}
	r := &Router{Log: zerolog.New(&log)}
	r.logNewWarnings(config.Problems{known, caused}, config.Problems{known})
	if got, want := log.String(), `{"level":"warn","message":"f:2: new"}`+"\n"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
