package router

import (
	"runtime"
	"slices"
	"strings"
	"testing"

	"sluice/router/control/config"
)

// What management has made can be written into the files afterwards: a reload
// takes it over, or makes it again if the file says something else of it. Until
// then it is known as made by management.
func TestReloadTakesOverWhatManagementHasMade(t *testing.T) {
	base := "listener {\nname: l\nhost: 127.0.0.1\nport: 0\n}\naddress {\nprefix: a\n}\n"
	extra := "listener {\nname: extra\nhost: 127.0.0.1\nport: PORT\n}\n"
	r := start(t, base)
	made := load(t, strings.ReplaceAll(extra, "PORT", "0")+"address {\nprefix: b\n}\n")
	if err := r.CreateListener(made.Listeners[0]); err != nil {
		t.Fatal(err)
	}
	if _, err := r.rules.CreateAddress(made.Addresses[0]); err != nil {
		t.Fatal(err)
	}
	for _, id := range r.rules.ConfigAddresses() {
		if a, _ := r.rules.ConfigAddress(id); a.Prefix == "a" {
			if err := r.rules.DeleteAddress(id); err != nil {
				t.Fatal(err)
			}
		}
	}
	expect := func(want ...string) {
		t.Helper()
		if got := r.Changes(); !slices.Equal(got, want) {
			t.Errorf("management has changed %q, want %q", got, want)
		}
	}
	expect("+ listener extra", "- address a/#", "+ address b/#")
	reload := func(text, want string) {
		t.Helper()
		o, err := r.Reload(load(t, text))
		if err != nil || o.Restart != nil || strings.Join(o.Applied, "; ") != want {
			t.Errorf("%+q, %v; want %q", o, err, want)
		}
	}
	reload(base, "")
	expect("+ listener extra", "- address a/#", "+ address b/#")
	before := r.Addrs()
	reload(base+strings.ReplaceAll(extra, "PORT", "0")+"address {\nprefix: b\n}\n", "")
	expect("- address a/#")
	if after := r.Addrs(); !slices.Equal(addrTexts(before), addrTexts(after)) {
		t.Errorf("listeners at %v, and then at %v", before, after)
	}
	// The same with something else in the file.
	again := load(t, strings.ReplaceAll(strings.ReplaceAll(extra, "PORT", "0"), "extra", "more"))
	if err := r.CreateListener(again.Listeners[0]); err != nil {
		t.Fatal(err)
	}
	reload(base+strings.ReplaceAll(extra, "PORT", "0")+"address {\nprefix: b\n}\nlistener {\nname: more\nhost: 127.0.0.1\nport: 0\nlinkCapacity: 3\n}\n",
		"listener \"more\" replaced")
	var names []string
	for _, l := range r.Listeners() {
		names = append(names, (*config.Listener).Key(&l))
	}
	if !slices.Equal(names, []string{"l", "extra", "more"}) {
		t.Errorf("listeners %v", names)
	}
}

// What management has made instead of what files said, elsewhere, gives way once they
// say something else, or nothing any more.
func TestReloadReplacesWhatManagementHasMadeInstead(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("needs Linux for several loopback addresses")
	}
	base := "listener {\nname: l\nhost: 127.0.0.1\nport: 0\n}\n"
	two := "listener {\nname: two\nhost: HOST\nport: 0\n}\n"
	r := start(t, base+strings.ReplaceAll(two, "HOST", "127.0.0.1"))
	remake := func() {
		t.Helper()
		for _, l := range r.Listeners() {
			if l.Name == "two" {
				if err := r.DeleteListener(l); err != nil {
					t.Fatal(err)
				}
			}
		}
		if err := r.CreateListener(load(t, strings.ReplaceAll(two, "HOST", "127.0.0.2")).Listeners[0]); err != nil {
			t.Fatal(err)
		}
	}
	expect := func(when string, want ...string) {
		t.Helper()
		var got []string
		for _, l := range r.Listeners() {
			got = append(got, l.Name+" "+l.Host)
		}
		if !slices.Equal(got, want) {
			t.Errorf("%s: %q, want %q", when, got, want)
		}
	}
	reload := func(text string) {
		t.Helper()
		if _, err := r.Reload(load(t, text)); err != nil {
			t.Fatal(err)
		}
	}
	remake()
	reload(base + strings.ReplaceAll(two, "HOST", "127.0.0.1"))
	expect("the same as before", "l 127.0.0.1", "two 127.0.0.2")
	reload(base + strings.ReplaceAll(two, "HOST", "127.0.0.3"))
	expect("something else", "l 127.0.0.1", "two 127.0.0.3")
	remake()
	reload(base)
	expect("nothing", "l 127.0.0.1")
}

// A service that changes, or whose sslProfile does, is made again, and so are the listeners that use it.
func TestReloadOfAnAuthService(t *testing.T) {
	text := func(port, protocols string) string {
		return "sslProfile {\nname: p\nprotocols: " + protocols + "\n}\nauthServicePlugin {\nname: s\nhost: localhost\nsslProfile: p\nport: " + port + "\n}\n" +
			"listener {\nname: l\nhost: 127.0.0.1\nport: 0\nsaslPlugin: s\n}\nlistener {\nname: other\nhost: 127.0.0.1\nport: 0\n}\n"
	}
	r := start(t, text("1", "TLSv1.2"))
	if err := r.DeleteAuthService("s"); err == nil {
		t.Error("it is used")
	}
	if err := r.DeleteSSLProfile("p"); err == nil {
		t.Error("it is used, too")
	}
	for _, c := range []struct{ port, protocols, want string }{
		{"1", "TLSv1.2", ""},
		{"2", "TLSv1.2", "listener \"l\" replaced; authServicePlugin \"s\" replaced"},
		{"2", "TLSv1.3", "listener \"l\" replaced; authServicePlugin \"s\" replaced; sslProfile \"p\" replaced"},
	} {
		o, err := r.Reload(load(t, text(c.port, c.protocols)))
		if got := strings.Join(o.Applied, "; "); err != nil || got != c.want {
			t.Errorf("%+v: %s, %v", c, got, err)
		}
	}
	if got := r.Changes(); got != nil {
		t.Errorf("%q", got)
	}
}

func addrTexts[T interface{ String() string }](list []T) (texts []string) {
	for _, a := range list {
		texts = append(texts, a.String())
	}
	return texts
}
