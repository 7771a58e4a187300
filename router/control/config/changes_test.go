package config

import (
	"reflect"
	"slices"
	"strings"
	"testing"

	"sluice/router/control/schema"
)

func TestChanges(t *testing.T) {
	old := load(t, "x.conf", "router {\nid: R\n}\nlistener {\nhost: ::1\n}\nlistener {\nname: two\nhost: ::1\nport: 1\n}\naddress {\nprefix: a\n}\naddress {\nprefix: b\n}\nlog {\nmodule: DEFAULT\nenable: info+\n}\n")
	now := load(t, "x.conf", "\nrouter {\nid: R\nshutdownTimeoutSeconds: 3\n}\nlistener {\nhost: ::1\nmaxFrameSize: 1024\nidleTimeoutSeconds: 5\n}\nlistener {\nname: three\nhost: ::1\nport: 1\n}\naddress {\npattern: a.#\nredeliver: yes\n}\nlog {\nmodule: DEFAULT\nenable: debug+\n}\n")
	want := []string{
		"router: shutdownTimeoutSeconds",
		"listener [::1]:5672: maxFrameSize, idleTimeoutSeconds",
		"listener two: removed",
		"listener three: added",
		"address a/#: prefix, pattern, redeliver",
		"address b/#: removed",
		"log DEFAULT: enable",
	}
	var got []string
	for _, c := range Changes(old, now) {
		got = append(got, c.String())
	}
	if strings.Join(got, "\n") != strings.Join(want, "\n") {
		t.Errorf("got\n%s", strings.Join(got, "\n"))
	}
	if same := Changes(old, old); same != nil {
		t.Errorf("%v", same)
	}
}

// A field that is bound to no attribute would be missed by decoding, management and diff.
func TestEveryFieldIsAnAttribute(t *testing.T) {
	structs := map[string]any{
		"router": Router{}, "listener": Listener{}, "connector": Connector{}, "sslProfile": SSLProfile{}, "address": Address{}, "log": Log{},
		"autoLink": AutoLink{}, "exchange": Exchange{}, "binding": Binding{}, "authServicePlugin": AuthService{}, "oauthProvider": OAuthProvider{},
		"linkRoute": LinkRoute{}, "policy": Policy{}, "vhost": Vhost{}, "proxyProfile": ProxyProfile{},
	}
	for _, section := range schema.FileNames() {
		if structs[section] == nil || !slices.ContainsFunc(entityTypes, func(e entityType) bool { return e.section == section }) {
			t.Fatalf("%s is missing from this test or from entityTypes", section)
		}
		typ, bound, seen := reflect.TypeOf(structs[section]), map[string]int{}, map[string]bool{}
		for _, f := range fieldsOf(schema.ByFileName(section), typ) {
			bound[typ.FieldByIndex(f.index).Name]++
			if seen[f.attr.Name] {
				t.Errorf("%s of %s twice", f.attr.Name, section)
			}
			seen[f.attr.Name] = true
		}
		for _, f := range reflect.VisibleFields(typ) {
			switch {
			case f.Anonymous || f.Name == "Pos" || f.Tag.Get("attr") == "-":
			case section == "connector" && (f.Name == "InitialCredit" || strings.Contains(f.Name, "Transaction")): // always zero: only listeners have them
			case bound[f.Name] != 1:
				t.Errorf("%s.%s is bound to %d attributes", typ.Name(), f.Name, bound[f.Name])
			}
		}
	}
}
