package config

import (
	"strings"
	"testing"
)

func TestFollowRedirects_NeedsVerifiedHosts(t *testing.T) {
	for attribute, refused := range map[string]bool{"": true, "sslProfile: s": false, "sslProfile: s\nverifyHostname: no": true} {
		got := mistakesOf("x.conf", "sslProfile {\nname: s\n}\nconnector {\nport: 1\nfollowRedirects: yes\n"+attribute+"\n}\n")
		if strings.Contains(got, "followRedirects needs an sslProfile and verifyHostname: yes") != refused {
			t.Errorf("%q: %q", attribute, got)
		}
	}
}
