package config

import (
	"fmt"
	"strings"
	"testing"

	"sluice/router/control/enroll"
)

func TestNestedSections(t *testing.T) {
	const (
		queue  = "prefix: jobs, workQueue: yes"
		groups = "prefix: jobs, messageGroups: yes"
		topic  = "prefix: news, distribution: topic"
	)
	for _, c := range []struct{ outer, inner, want string }{
		{topic, "prefix: news/big, wholeBytes: 64Mi", `error: prefix "news/big" is inside the topic with prefix "news", but inherits nothing from it, ` +
			"so subscribers would compete for its messages; add distribution: topic, or distribution: balanced if that is intended"},
		{queue, "prefix: jobs.big, priority: 9", `error: prefix "jobs.big" is inside the work queue with prefix "jobs", but inherits nothing from it, ` +
			"so its jobs would not be kept or retried; add workQueue: yes, or distribution: balanced if that is intended"},
		{topic, "prefix: news/big, workQueue: no", "error: "},
		{groups, "pattern: jobs/*/big, priority: 9", "error: "},
		{groups, "prefix: jobs/big, workQueue: yes", "warning: messageGroups of "},
		{"pattern: '#', singleActive: yes", "prefix: big, workQueue: yes", "warning: singleActive of "},

		{topic, "prefix: news/big, distribution: topic", ""},
		{topic, "prefix: news/big, distribution: balanced", ""},
		{topic, "pattern: $share/archive/news/#", ""},
		{topic, "pattern: '#', priority: 9", ""},
		{"pattern: '*', distribution: topic", "pattern: '#', priority: 9", ""},
		{"prefix: news, distribution: multicast", "prefix: news/big, priority: 9", ""},
		{queue, "prefix: jobs/big, workQueue: yes", ""},
		{queue, "prefix: jobsite, priority: 9", ""},
		{groups, "prefix: jobs/big, messageGroups: yes", ""},
		{groups, "prefix: jobs/big, workQueue: yes, messageGroups: no", ""},
		{groups, "prefix: jobs/big, workQueue: yes, distribution: closest", ""},
		{groups, "prefix: jobs/big, singleActive: yes", ""},
		{groups, "prefix: jobs/big, workQueue: no", ""},
		{groups, "prefix: jobs/big, distribution: balanced", ""},
		{groups, "prefix: jobs/stored, waypoint: yes", ""},
		{groups + ", deadLetterAddress: jobs/failed", "prefix: jobs/failed, workQueue: yes", ""},
		{"pattern: jobs, messageGroups: yes", "prefix: jobs, workQueue: yes", ""},
	} {
		loaded, problems := LoadText("a.yaml", fmt.Sprintf("listener: {host: 127.0.0.1}\naddress:\n- {%s}\n- {%s}\n", c.outer, c.inner), Options{})
		class := "error: "
		if loaded != nil {
			class, problems = "warning: ", loaded.Warnings
		}
		got := ""
		for _, p := range problems {
			got += class + p.Text
		}
		if len(problems) > 1 || !strings.HasPrefix(got, c.want) || (got == "") != (c.want == "") {
			t.Errorf("{%s} and {%s}: got %q, want %q", c.outer, c.inner, got, c.want)
		}
	}
}

// A site has to run before its mesh configuration can be corrected.
func TestStoredMeshMayHaveANestedSection(t *testing.T) {
	for _, checked := range []bool{false, true} {
		site, problems := LoadText("site.yaml", "router: {id: rome, mode: interior}\nsslProfile: {name: m, meshDir: /none}\n", Options{Elsewhere: true})
		if site == nil {
			t.Fatal(problems)
		}
		stored := received(t, "m.yaml", "address: [{prefix: news, distribution: topic}, {prefix: news/big, distribution: topic, priority: 9}]")
		delete(stored.content.Sections[1].Values, "distribution") // as release 0.8 could store it
		d := new(enroll.Document)
		d.Content, d.Checked = stored.Encode(), checked
		m, err := DecodeMesh(d)
		if err != nil {
			t.Fatal(err)
		}
		merged, problems := site.WithMesh(m)
		if merged != nil {
			problems = merged.Warnings
		}
		if (merged == nil) != checked || !strings.Contains(problems.Error(), "is inside the topic") {
			t.Errorf("checked %v: starts %v: %v", checked, merged != nil, problems)
		}
	}
}

// "sluice check --diff" has to read a router of the previous release in order to show the correction.
func TestRunningRouterMayHaveAnUnsafeSection(t *testing.T) {
	sections := []Section{
		{"address", map[string]any{"prefix": "news", "distribution": "topic"}},
		{"address", map[string]any{"prefix": "news/big", "priority": 9}},
	}
	for _, running := range []bool{false, true} {
		if c, problems := LoadValues(sections, Options{Elsewhere: true, Running: running}); (c != nil) != running {
			t.Errorf("running=%v: %v", running, problems)
		}
	}
}

func TestSectionsBesideADefaultOfTopic(t *testing.T) {
	for sections, refused := range map[string]bool{
		"{prefix: big, wholeBytes: 64Mi}":                                      true,
		"{prefix: big, wholeBytes: 64Mi, distribution: topic}":                 false,
		"{prefix: big, distribution: balanced}":                                false,
		"{prefix: jobs, workQueue: yes}":                                       false,
		"{pattern: $share/archive/news}":                                       false,
		"{prefix: rpc, distribution: closest}, {prefix: rpc/big, priority: 9}": false,
	} {
		_, problems := LoadText("a.yaml", "router: {defaultDistribution: topic}\naddress: ["+sections+"]", Options{})
		if got := problems.Error(); strings.Contains(got, "does not inherit defaultDistribution") != refused || (!refused && got != "") {
			t.Errorf("%s: %s", sections, got)
		}
	}
}
