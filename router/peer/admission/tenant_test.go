package admission

import (
	"strings"
	"testing"

	"sluice/router/access"
)

// No hostname or address of a tenant leads out of its space.
func TestTenant_Space(t *testing.T) {
	for vhost, may := range map[string]bool{"acme": true, "acme.example.com": true, "": false, "_topo": false, "a/b": false, "amqp:": false} {
		if _, refusal := access.TenantPrefix(vhost); (refusal == nil) != may {
			t.Errorf("the hostname %q: %v", vhost, refusal)
		}
	}
	tenant := Tenant("acme/")
	for text, want := range map[string]string{
		"q": "acme/q", "/q": "acme/q", "amqp://h/q": "acme/q", "other/q": "acme/other/q", "/": "",
		"_topo/0/A/x": "_topo/0/A/x", "_local/x": "_local/x", "_local/_edge": "", "_edge/E/x": "", "_topo/0/A": "",
		"_local/qdhello": "", "_topo/0/all/qdrouter": "", "amqp:/_topo/0/A/qdrouter.ma/": "", "_topo/0/qdrouter/x": "_topo/0/qdrouter/x",
		"_topo/0/A/temp.x": "_topo/0/A/temp.x",
	} {
		long, refusal := tenant.long(text)
		if long != want || (refusal == nil) != (want != "") {
			t.Errorf("%q is %q, %v", text, long, refusal)
		}
		if short := tenant.short(long); want == "acme/q" && short != "q" {
			t.Errorf("%q comes back as %q", long, short)
		}
	}
	if _, refusal := tenant.long("/"); !strings.Contains(refusal.Description, "nothing after its last slash") {
		t.Errorf("an empty name: %v", refusal)
	}
}
