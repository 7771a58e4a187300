package config

import (
	"fmt"
	"strings"
	"testing"
)

func TestPeerIDsRefuseASubjectSplitAtItsCommas(t *testing.T) {
	for ids, refused := range map[string]bool{"e1=CN=alice,O=Acme": true, "e1=CN=alice, e2=CN=bob": false, "e1=alice, e2=bob": false} {
		_, problems := LoadText("a.conf", "listener {\n host: 127.0.0.1\n peerIds: "+ids+"\n}\n", Options{})
		if strings.Contains(fmt.Sprint(problems), "uidFormat") != refused {
			t.Errorf("peerIds: %s: %v", ids, problems)
		}
	}
}
