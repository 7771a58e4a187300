package runcmd

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"sluice/router/control/logging"
)

type prefixReader struct{ strings.Builder }

func (*prefixReader) ReadsJournalPrefixes() {}

func TestEventsHaveTheLevelsOfTheirLines(t *testing.T) {
	out := new(prefixReader)
	out.WriteString("usage\n\n")
	for _, level := range []logging.Level{logging.Debug, logging.NoticeLevel, logging.Warning, logging.Error, logging.CriticalLevel, logging.Info} {
		_, _ = fmt.Fprintf(out, "%s%v\n", logging.JournalPrefix(out, level), level)
	}
	want := []event{
		{eventInfo, "usage\n\ndebug\nnotice\n"}, {eventWarning, "warning\n"}, {eventError, "error\ncritical\n"}, {eventInfo, "info\n"},
	}
	if got := splitEvents(out.String()); !slices.Equal(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}
