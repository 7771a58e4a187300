package enroll

import (
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"
	"testing"
)

// siteAt returns the entry of an interior site. The address may be empty.
func siteAt(name string, state State, at string, clientHosts ...string) entry {
	e := entry{Site: Site{Name: name, Role: Interior, State: state}}
	check(e.Address.UnmarshalText([]byte(at)))
	e.ClientHosts = clientHosts
	return e
}

// numberedSites returns the sites s0, s1 and so on, with the client hosts c0:1, c1:1 and so on.
func numberedSites(n int) (sites []entry) {
	for i := range n {
		sites = append(sites, siteAt(fmt.Sprint("s", i), joined, fmt.Sprintf("s%d:1", i), fmt.Sprintf("c%d:1", i)))
	}
	return sites
}

func TestObsolete(t *testing.T) {
	const moved = `site "rome" has moved to new:1`
	for _, c := range []struct {
		name       string
		state      State
		now        string
		host, port string
		want       string
	}{
		{"former address", joined, "new:1", "old", "1", moved},
		{"former address in upper case", joined, "new:1", "OLD", "1", moved},
		{"former host, other port", joined, "new:1", "old", "2", ""},
		{"host that was never announced", joined, "new:1", "proxy", "1", ""},
		{"only the port has changed", joined, "old:2", "old", "1", `site "rome" has moved to old:2`},
		{"moved back", joined, "old:1", "old", "1", ""},
		{"no address now", joined, "", "old", "1", ""},
		{"revoked", revoked, "old:1", "old", "1", `site "rome" has been revoked`},
	} {
		e := siteAt("rome", c.state, c.now)
		e.Former = []Address{addr("old:1")}
		if got, now := memberOf(listOf(e), nil).Obsolete("rome", c.host, c.port); got != c.want || now.Address.String() != c.now {
			t.Errorf("%s: got %q, at %q; want %q, at %q", c.name, got, now.Address, c.want, c.now)
		}
	}
}

func TestTargets(t *testing.T) {
	l := listOf(numberedSites(10)...)
	for _, c := range []struct{ name, role, want string }{
		{"shop", Edge, "s0 s1 s2"},
		{"s2", Interior, "s0 s1"},
		{"s9", Interior, "s0 s1 s2 s3 s4 s5 s6 s7"},
	} {
		var names []string
		for _, s := range memberOf(l, currentCA.issue(c.name, c.role, siteKey)).Targets() {
			names = append(names, s.Name)
		}
		if got := strings.Join(names, " "); got != c.want {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
}

func TestTowardsCA(t *testing.T) {
	first, second := new(Route), new(Route)
	m := memberOf(listOf(numberedSites(2)...), nil)
	m.routes = map[*Route]string{second: "s1", first: "s0", new(Route): ""}
	if !slices.Equal(m.towardsCA(nil), []*Route{first, second}) {
		t.Error("want the routes to both connected sites, oldest first")
	}
	if !slices.Equal(m.towardsCA([]string{"s0"}), []*Route{second}) {
		t.Error("want only the route to the site that the request has not visited")
	}
}

func TestSetAddress(t *testing.T) {
	for _, c := range []struct{ to, want, refusal string }{
		{"new:1", "new:1", ""},
		{"rome:1", "rome:1", ""},
		{"oslo:1", "rome:1", `site "oslo" has the address oslo:1 already`},
		{"lima:1", "lima:1", ""}, // of a revoked site
	} {
		rome := &record{Site: siteAt("rome", joined, "rome:1").Site}
		a := authorityOf(listOf(), rome, &record{Site: siteAt("oslo", joined, "oslo:1").Site}, &record{Site: siteAt("lima", revoked, "lima:1").Site})
		wantError(t, c.to, a.setAddress(rome, addr(c.to)), c.refusal)
		if got := rome.Address.String(); got != c.want {
			t.Errorf("%s: the address is %s, want %s", c.to, got, c.want)
		}
	}
}

func TestUpdate_OnlyJoinedSites(t *testing.T) {
	d := newMesh(t)
	check(d.withAuthority(func(a *authority) error {
		a.put(romeRecord(invited, ""))
		a.put(&record{Site: Site{Name: "app", Role: Client, State: joined}, Recovered: true})
		return a.save()
	}))
	for name, want := range map[string]string{"paris": "", "rome": `no site "rome" has joined`, "app": `no site "app" has joined`} {
		wantError(t, name, d.Update(name, Update{}), want)
	}
}

// endpoints is a net.Conn that has only addresses.
type endpoints struct {
	net.Conn
	local, remote string
}

func (c endpoints) LocalAddr() net.Addr {
	return net.TCPAddrFromAddrPort(netip.MustParseAddrPort(c.local))
}
func (c endpoints) RemoteAddr() net.Addr {
	return net.TCPAddrFromAddrPort(netip.MustParseAddrPort(c.remote))
}

func TestGuessAddress(t *testing.T) {
	for _, c := range []struct{ local, remote, want string }{
		{"192.0.2.1:999", "192.0.2.2:7", "192.0.2.1:7"},
		{"192.0.2.1:999", "192.0.2.1:7", ""},
		{"192.0.2.1:999", "192.0.2.1:8", "192.0.2.1:7"},
		{"127.0.0.1:999", "127.0.0.2:7", ""},
	} {
		if got := guessAddress(endpoints{local: c.local, remote: c.remote}, "7").String(); got != c.want {
			t.Errorf("from %s to %s: got %q, want %q", c.local, c.remote, got, c.want)
		}
	}
}

func TestClientHosts(t *testing.T) {
	for _, c := range []struct {
		name  string
		sites []entry
		want  string
	}{
		{"first host of each site", []entry{siteAt("rome", joined, "", "a:1", "b:1"), siteAt("oslo", joined, "", "c:1")}, "[a:1 c:1]"},
		{"shared host", []entry{siteAt("rome", joined, "", "a:1"), siteAt("oslo", joined, "", "a:1")}, "[a:1]"},
		{"revoked site", []entry{siteAt("rome", revoked, "", "a:1")}, "[]"},
		{"invalid host", []entry{siteAt("rome", joined, "", "a:0")}, "[]"},
		{"nine sites", numberedSites(9), "[c0:1 c1:1 c2:1 c3:1 c4:1 c5:1 c6:1 c7:1]"},
	} {
		if got := fmt.Sprint(listOf(c.sites...).clientHosts()); got != c.want {
			t.Errorf("%s: got %s, want %s", c.name, got, c.want)
		}
	}
}

func TestRenewal_GoneAndNewHosts(t *testing.T) {
	l := listOf(siteAt("rome", joined, "rome:1", "a:1", "b:1"), siteAt("oslo", revoked, "oslo:1", "c:1"))
	for _, c := range []struct{ name, via, other, answered, gone, added string }{
		{"first client host", "rome:1", "a:1", "rome:1", "", ""},
		{"second client host", "rome:1", "b:1", "rome:1", "", "a:1"},
		{"address of a site", "a:1", "rome:1", "a:1", "", ""},
		{"address of a revoked site", "a:1", "oslo:1", "a:1", "oslo:1", ""},
		{"client host of a revoked site", "a:1", "c:1", "a:1", "c:1", ""},
		{"unlisted host", "proxy:1", "a:1", "a:1", "proxy:1", ""},
		{"unlisted host that has answered", "proxy:1", "a:1", "proxy:1", "", ""},
		{"unlisted WebSocket", "wss://proxy:1/", "a:1", "a:1", "", ""},
	} {
		r := renewal{clientState: clientState{Via: addr(c.via), Others: []Address{addr(c.other)}}}
		gone, added := strings.Join(r.gone(l, addr(c.answered)), " "), strings.Join(r.added(l), " ")
		if gone != c.gone || added != c.added {
			t.Errorf("%s: gone %q, new %q; want %q, %q", c.name, gone, added, c.gone, c.added)
		}
	}
}
