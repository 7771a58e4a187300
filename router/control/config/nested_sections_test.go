package config

import (
	"fmt"
	"strings"
	"testing"
)

func TestNestedSectionThatDropsASettingIsWarnedOf(t *testing.T) {
	const groups = "prefix: jobs, messageGroups: yes"
	for _, c := range []struct{ outer, inner, dropped string }{
		{groups, "prefix: jobs/big, workQueue: yes", "messageGroups"},
		{groups, "prefix: jobs.big, retrySeconds: 9, workQueue: yes", "messageGroups"},
		{groups, "pattern: jobs/*/big, priority: 9", "messageGroups"},
		{"pattern: '#', singleActive: yes", "prefix: big, workQueue: yes", "singleActive"},
		{"prefix: jobs, workQueue: yes", "prefix: jobs/big, priority: 9", "workQueue"},
		{groups, "prefix: jobs/big, distribution: closest", "workQueue"},

		{groups, "prefix: jobs/big, messageGroups: yes", ""},
		{groups, "prefix: jobs/big, workQueue: yes, messageGroups: no", ""},
		{groups, "prefix: jobs/big, singleActive: yes", ""},
		{groups, "prefix: jobs/big, workQueue: no", ""},
		{groups, "prefix: jobs/news, distribution: topic", ""},
		{groups, "prefix: jobs/stored, waypoint: yes", ""},
		{groups, "prefix: jobs/spare, enableFallback: yes", ""},
		{groups, "prefix: jobs/now, withoutReceiver: release", ""},
		{groups, "prefix: jobsite, workQueue: yes", ""},
		{groups + ", deadLetterAddress: jobs/failed", "prefix: jobs/failed, workQueue: yes", ""},
		{"pattern: jobs, messageGroups: yes", "prefix: jobs, workQueue: yes", ""},
		{"prefix: jobs, workQueue: yes", "prefix: jobs/big, workQueue: yes", ""},
	} {
		got, problems := LoadText("a.yaml", fmt.Sprintf("listener: {host: 127.0.0.1}\naddress:\n- {%s}\n- {%s}\n", c.outer, c.inner), Options{})
		if got == nil {
			t.Fatalf("%+v: %v", c, problems)
		}
		var dropped []string
		for _, w := range got.Warnings {
			setting, _, _ := strings.Cut(w.Text, " ")
			dropped = append(dropped, setting)
		}
		if strings.Join(dropped, " ") != c.dropped {
			t.Errorf("%+v has the warnings %v", c, got.Warnings)
		}
	}
}
