package runcmd

import "strings"

// An eventLevel is the type of an entry in the event log of Windows.
type eventLevel int

const (
	eventInfo eventLevel = iota
	eventWarning
	eventError
)

// eventLevels maps the prefixes of logging.JournalPrefix to the levels of events.
var eventLevels = map[string]eventLevel{
	"<7>": eventInfo, "<6>": eventInfo, "<5>": eventInfo, "<4>": eventWarning, "<3>": eventError, "<2>": eventError,
}

// An event is an entry for the event log of Windows.
type event struct {
	level eventLevel
	text  string
}

// splitEvents divides output into runs of lines with one level, and removes the lines' prefixes. A line without a prefix is
// informational.
func splitEvents(output string) (events []event) {
	for line := range strings.Lines(output) {
		prefix := line[:min(len(line), len("<3>"))]
		level, marked := eventLevels[prefix]
		if marked {
			line = line[len(prefix):]
		}
		if len(events) == 0 || events[len(events)-1].level != level {
			events = append(events, event{level: level})
		}
		events[len(events)-1].text += line
	}
	return events
}
