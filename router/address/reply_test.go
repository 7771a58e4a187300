package address

import "testing"

func TestIsReply(t *testing.T) {
	for text, want := range map[string]bool{
		"amqp:/_topo/0/A/temp.x": true, "_topo/all/A/temp.x": true, "_edge/E/temp.x/": true, "//host/_local/temp.x": true,
		"temp.x": false, "_sensors/temp.x": false, "_edge/temp.1": false, "_topo/0/temp.1/$management": false, "_local/x": false,
	} {
		if got := IsReply(text); got != want {
			t.Errorf("IsReply(%q) = %v, want %v", text, got, want)
		}
		if name, ok := Single(text); ok && name.IsReply() != want {
			t.Errorf("%v.IsReply() is not %v", name, want)
		}
	}
}
