package config

import (
	"strings"
	"testing"
)

func TestFollowRedirects_NeedsVerifiedHosts(t *testing.T) {
	for attribute, refused := range map[string]bool{"": false, "verifyHostname: yes": false, "verifyHostname: no": true} {
		got := mistakesOf("x.conf", "connector {\nport: 1\nfollowRedirects: yes\n"+attribute+"\n}\n")
		if strings.Contains(got, "followRedirects needs verifyHostname: yes") != refused {
			t.Errorf("%q: %q", attribute, got)
		}
	}
}
