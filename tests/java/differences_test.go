package java

import (
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// A difference ties a row of the guide's table to the observations that it explains.
type difference struct {
	row      string // the first cell
	runs     string // a pattern for SCENARIO/PATH
	observed report // patterns for what those runs report instead
}

var differences = []difference{
	{"Selectors and browsers on a waypoint", "browse-waypoint/.*", report{"browse": "threw JMSException", "browsed": "nothing"}},
	{"Selectors and browsers on a waypoint", "selector-waypoint/.*", report{"select": "threw JMSException", "received": "nothing", "depths": `\[invoices[^,]*=10\]`}},
	{"Delivery delay on a waypoint", "delay-waypoint/.*", report{"send": "threw JMSException", "early": ""}},
	{"Message groups on a waypoint", "groups-waypoint/.*", report{"a group was split": "true|false"}},
	{"A transaction with two brokers", "txTwoBrokers-.*", report{"send to the second broker": "threw JMSException"}},
	{"Queue names of subscriptions", "(durable|sameClientId|sharedDurableId)-routed/.*", report{"queue names": `\[B[./][^ ]*@[^ ]*(, B[./][^ ]*@[^ ]*)?\]`}},
	{"Queue names of subscriptions", "sharedDurable-routed/.*", report{"queue names": `\[[^ ]*@%:global\]`}},
	{"A client ID that is in use", "sameClientId-routed/.*", report{"second client": "threw JMSException"}},
	{"`noLocal` on a link route", "noLocal-routed/(router|mesh)", report{"subscribe": "threw JMSException", "received": "nothing"}},
	{"A plain address without a consumer", "withoutConsumer-plain/.*", report{"send": "threw JMSRuntimeException"}},
	{"An idle subscriber of a plain topic", "topicIdleSharedSubscriber-plain/.*", report{"sent before receive": "false"}},
}

func (d difference) appliesTo(scenario, path string) bool {
	return regexp.MustCompile("^(" + d.runs + ")$").MatchString(scenario + "/" + path)
}

func allowedDifferences(scenario, path string) report {
	allowed := report{}
	for _, d := range differences {
		if d.appliesTo(scenario, path) {
			maps.Copy(allowed, d.observed)
		}
	}
	return allowed
}

// Every allowed difference is documented, and every documented one is shown by a scenario.
func TestDifferencesAreThoseOfTheGuide(t *testing.T) {
	var rows []string
	for line := range strings.Lines(section(t, "Differences from a direct connection")) {
		if cells := strings.Split(line, "|"); len(cells) > 2 {
			rows = append(rows, strings.TrimSpace(cells[1]))
		}
	}
	rows = rows[2:] // the header
	for _, row := range rows {
		if !slices.ContainsFunc(differences, func(d difference) bool { return d.row == row }) {
			t.Errorf("no scenario shows the row %q", row)
		}
	}
	scenarios := sharedRunner(t).scenarios(t)
	for _, d := range differences {
		if !slices.Contains(rows, d.row) {
			t.Errorf("java.md has no row %q", d.row)
		}
		if !slices.ContainsFunc(scenarios, func(s scenario) bool {
			return slices.ContainsFunc(routedPaths, func(p path) bool { return d.appliesTo(s.name, p.name) })
		}) {
			t.Errorf("no run matches %q", d.runs)
		}
	}
}
