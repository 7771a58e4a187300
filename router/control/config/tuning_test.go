package config

import (
	"slices"
	"strings"
	"testing"
)

func TestLimitsThatAreSetStayFixed(t *testing.T) {
	with := func(line string) *Config {
		return load(t, "x.conf", "router {\nid: R\n}\nlistener {\nhost: ::1\n"+line+"\n}\n")
	}
	for line, want := range map[string]FixedLimits{
		"linkCapacity: 0":   {},
		"linkCapacity: 250": {LinkCapacity: true},
		"linkBytes: 1Mi":    {LinkBytes: true},
		"sessionBytes: 4Mi": {SessionBytes: true},
		"sessionBytes: 8Mi": {SessionBytes: true},
	} {
		c := with(line)
		if got := c.Listeners[0].FixedWindows(); got != want {
			t.Errorf("%s: %+v, want %+v", line, got, want)
		}
		changes := Changes(with(""), c)
		if changed := len(changes) == 1 && slices.Equal(changes[0].Attributes, strings.Split(line, ":")[:1]); changed != (want != FixedLimits{}) {
			t.Errorf("%s: a reload sees %v", line, changes)
		}
	}
}
