package treatment

import (
	"slices"
	"strings"
	"testing"
)

// Neighbours split the options at spaces, and ignore a rule set in which they are too long.
func TestDriftOptionsOfDeclarations(t *testing.T) {
	options := func(settings string) string {
		c := load(t, "address {\nprefix: t\ndistribution: topic\n}\naddress {\npattern: $share/s/t/a\n"+settings+"\n}\n")
		return driftOptions(&c.Addresses[1])
	}
	long := options("clientId: till 1 priority=3\nselector: x = '" + strings.Repeat("a ", 1000) + "'")
	if len(strings.Fields(long)) != 2 || len(long) > 100 {
		t.Errorf("the options are %q", long)
	}
	if options("selector: x = 1") == options("selector: x = 2") || options("clientId: till 1") == options("clientId: till 2") {
		t.Error("different subscriptions have the same options")
	}
	if got := options("workQueue: yes"); got != "" {
		t.Errorf("an implied setting gives the options %q", got)
	}
}

// A router of 0.9 takes an option that it does not receive for the default, and would report a disagreement.
func TestOptionsOfTheLastReleaseAreCompared(t *testing.T) {
	compared := FromConfig(load(t, "router {\nid: R\n}\n")).Drift.OptionNames
	for _, name := range []string{
		"priority", "enableFallback", "redeliver", "unsettledTimeoutSeconds", "multicastPatienceSeconds", "stallTimeoutSeconds",
		"withoutReceiver", "workQueue", "singleActive", "retrySeconds", "deadLetterAddress", "acceptWhen", "wholeBytes", "messageGroups",
		"keepSubscriptionSeconds", "selector", "clientId",
	} {
		if !slices.Contains(compared, name) {
			t.Errorf("%s is not compared", name)
		}
	}
}
