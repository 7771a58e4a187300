package treatment

import (
	"strings"
	"testing"

	"sluice/router/control/config"
)

func TestCreateRefusesAnUndecidedSectionInsideATopicOrQueue(t *testing.T) {
	load := func(sections string) *config.Config {
		c, problems := config.LoadText("a.yaml", "address: ["+sections+"]", config.Options{})
		if c == nil {
			t.Fatal(problems)
		}
		return c
	}
	for section, want := range map[string]string{
		"{prefix: news/big, priority: 9}":            "is inside the topic",
		"{prefix: jobs/big, priority: 9}":            "is inside the work queue",
		"{prefix: news/big, distribution: balanced}": "",
		"{prefix: jobs/big, workQueue: no}":          "",
		"{prefix: alarms, priority: 9}":              "",
		"{prefix: files, distribution: topic}":       `prefix "files/big" is inside the topic`,
		"{prefix: files, workQueue: yes}":            `prefix "files/big" is inside the work queue`,
		"{prefix: files, distribution: closest}":     "",
		"{prefix: file, distribution: topic}":        "",
		"{prefix: other, priority: 9}":               "",
	} {
		rules := FromConfig(load("{prefix: news, distribution: topic}, {prefix: jobs, workQueue: yes}, {pattern: alarms, distribution: topic}, " +
			"{prefix: files/big, priority: 9}"))
		_, err := rules.CreateAddress(load(section).Addresses[0])
		if (err == nil) != (want == "") || (err != nil && !strings.Contains(err.Error(), want)) {
			t.Errorf("%s: got %v, want %q", section, err, want)
		}
	}
}

func TestCreateRefusesAnUndecidedSectionAmongTopics(t *testing.T) {
	section := load(t, "address {\nprefix: big\npriority: 9\n}\n").Addresses[0]
	for distribution, refused := range map[string]bool{"topic": true, "multicast": false, "balanced": false} {
		rules := FromConfig(load(t, "router {\ndefaultDistribution: "+distribution+"\n}\n"))
		if _, err := rules.CreateAddress(section); (err != nil) != refused {
			t.Errorf("%s: %v", distribution, err)
		}
	}
}
