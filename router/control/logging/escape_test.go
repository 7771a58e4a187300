package logging

import (
	"errors"
	"strings"
	"testing"
)

func TestPeerTextCannotControlATerminal(t *testing.T) {
	for _, format := range []Format{Console, JSON} {
		for _, control := range []string{"\x1b", "\r", "\x7f", "\u009b", "\u202e", "\u2028"} {
			l, out := newTest(format)
			log := l.Logger(Server)
			log.Warn().Str("name", control).Strs("names", []string{control}).Err(errors.New(control)).Msg("a" + control)
			if got := out.String(); got == "" || strings.Contains(got, control) {
				t.Errorf("format %v: %q", format, got)
			}
		}
	}
}
