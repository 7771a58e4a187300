package access

import "testing"

func TestPeerIDs(t *testing.T) {
	ids := PeerIDs{"${user}", "${user}/*", "broker = CN=mq", "pod-*=mesh", "public"}
	for _, c := range []struct {
		id, user string
		want     bool
	}{
		{"e", "e", true}, {"e/1", "e", true}, {"e1", "e", false}, {"e", "f", false}, {"e", "*", false}, {"", "e", false},
		{"broker", "CN=mq", true}, {"broker", "CN", false}, {"pod-1", "mesh", true}, {"pod-1", "e", false},
		{Anonymous, Anonymous, false}, {"public", Anonymous, true},
	} {
		if err := ids.Check(c.id, c.user); (err == nil) != c.want {
			t.Errorf("%+v: %v", c, err)
		}
	}
}
