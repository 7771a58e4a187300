package treatment

import (
	"slices"
	"strings"
	"testing"

	"sluice/router/address"
	"sluice/router/control/config"
)

// Neighbours split the options at spaces, and ignore a rule set in which they are too long.
func TestDriftOptionsOfDeclarations(t *testing.T) {
	options := func(settings string) string {
		c := load(t, "address {\nprefix: t\ndistribution: topic\n}\naddress {\npattern: $share/s/t/a\n"+settings+"\n}\n")
		return driftRule([]*config.Address{&c.Addresses[1]}).Options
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

func TestDeclarationsWithOnePattern(t *testing.T) {
	sections := func(retryOfSecond string, clients ...string) *config.Config {
		text := "address {\nprefix: t\ndistribution: topic\n}\n"
		for _, id := range clients {
			retry := map[bool]string{true: retryOfSecond, false: "7"}[id == "second"]
			text += "address {\npattern: $share/s/t/a\nclientId: " + id + "\nretrySeconds: " + retry + "\n}\n"
		}
		return load(t, text)
	}
	options := func(c *config.Config) string {
		return driftRule([]*config.Address{&c.Addresses[1], &c.Addresses[2]}).Options
	}
	both := sections("9", "first", "second")
	if options(both) != options(sections("9", "second", "first")) {
		t.Error("the order of the sections matters to neighbours")
	}
	if options(both) == options(sections("8", "first", "second")) || options(both) == options(sections("9", "third", "second")) {
		t.Error("neighbours cannot see that one section differs")
	}
	r := FromConfig(both)
	retries := func() map[string]uint32 {
		byClient := map[string]uint32{}
		for _, d := range r.Declared() {
			byClient[d.Spec.ClientID()] = r.Of(address.Parse(d.Spec.Name(), address.Identity{})).RetrySeconds
		}
		return byClient
	}
	if got := retries(); len(got) != 2 || got["first"] != 7 || got["second"] != 9 {
		t.Errorf("the retry periods are %v", got)
	}
	r.Load(sections("9", "second"))
	if got := retries(); len(got) != 1 || got["second"] != 9 {
		t.Errorf("without the first section, the retry periods are %v", got)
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
