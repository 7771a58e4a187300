package config

import (
	"strings"
	"testing"
)

func TestConnectionPerClient(t *testing.T) {
	for _, to := range []string{"connection: b", "containerId: x"} {
		for value, warned := range map[string]bool{"no": true, "yes": false} {
			got := warningsOf("x.conf", "connector {\nname: b\nport: 1\nrole: route-container\nconnectionPerClient: "+value+
				"\n}\nlinkRoute {\nprefix: $cbs\ndirection: in\n"+to+"\n}\n")
			if strings.Contains(got, "all clients share the rights") != warned {
				t.Errorf("%s, connectionPerClient: %s: %q", to, value, got)
			}
		}
	}
	if got := mistakesOf("x.conf", "connector {\nport: 1\nconnectionPerClient: yes\n}\n"); !strings.Contains(got, "needs role: route-container") {
		t.Errorf("with role normal: %q", got)
	}
}
