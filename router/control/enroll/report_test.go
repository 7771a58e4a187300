package enroll

import (
	"crypto/x509"
	"fmt"
	"slices"
	"testing"

	"sluice/router/control/enroll/internal/overlay"
	"sluice/router/listen"
)

// idleMember returns the Member of a directory. It does not run.
func idleMember(t *testing.T, d Dir) *Member {
	m := must(NewMember(d, MemberOptions{OnCRL: func() {}}))
	t.Cleanup(func() { m.cache.Swap(nil).close() })
	return m
}

func TestMalformedReportsAreRefused(t *testing.T) {
	m := idleMember(t, newMesh(t))
	r := overlay.Request{Body: []byte("text")}
	if _, err := m.serveMerge(t.Context(), r); err == nil {
		t.Error("a malformed CRL was accepted")
	}
	if _, err := m.serveUnlisted(t.Context(), r); err == nil {
		t.Error("a malformed certificate was accepted")
	}
}

func TestReportsNeedTheRegistry(t *testing.T) {
	d := newMesh(t)
	rome := addSite(d, "rome", siteKey)
	m := idleMember(t, d)
	check(d.remove(registryFile))
	_, merge := m.serveMerge(t.Context(), overlay.Request{Body: m.lead().Raw})
	_, unlisted := m.serveUnlisted(t.Context(), overlay.Request{Body: rome.Raw})
	if merge == nil || unlisted == nil {
		t.Errorf("got %v and %v; want two errors", merge, unlisted)
	}
}

func TestUnlistedCertificateNeedsTheSignatureOfTheCA(t *testing.T) {
	m := idleMember(t, newMesh(t))
	named := *m.lead().ca
	named.PublicKey = otherKey.Public()
	c := testCA{&named, otherKey}.issue("rome", Interior, siteKey)
	if !m.lead().unlisted(c) {
		t.Fatal("the certificate does not name the CA as its issuer")
	}
	must(m.serveUnlisted(t.Context(), overlay.Request{Body: c.Raw}))
	if m.cached().crl.byName["rome"] != nil {
		t.Error("the site was listed")
	}
}

func TestRecoveryChecksWhoHoldsTheCA(t *testing.T) {
	const changed = "the CA has changed meanwhile"
	for name, c := range map[string]struct {
		edit func(*Member, *crl)
		want string
	}{
		"same list":    {func(*Member, *crl) {}, ""},
		"another CA":   {func(_ *Member, l *crl) { l.ca = nextCA.cert }, changed},
		"a later move": {func(_ *Member, l *crl) { l.term, l.holder = farFuture, "rome" }, changed},
		"another certificate": {func(m *Member, _ *crl) {
			m.cert.Store(currentCA.issue("paris", Interior, siteKey))
		}, `site "paris" has been revoked, so it cannot hold the CA`},
	} {
		m := idleMember(t, newMesh(t))
		l := must(parseCRL(m.lead().Raw, m.lead().ca))
		c.edit(m, l)
		wantError(t, name, m.recoverFrom(l), c.want)
	}
}

func TestVisitsAreLimitedButIncludeTheCA(t *testing.T) {
	var sites []entry
	var want []string
	for i := range maxVisited + 2 {
		name := fmt.Sprint("s", i)
		sites = append(sites, entry{Site: Site{Name: name, Role: Interior, State: joined, Address: addr(name + ":1")}})
		if i != maxVisited {
			want = append(want, name+":1")
		}
	}
	m := idleMember(t, newMesh(t))
	m.crl = listOf(sites...)
	m.crl.holder = sites[maxVisited+1].Name
	if routes := m.waysOut(); len(routes) != 0 {
		t.Errorf("got %d routes without a dialer", len(routes))
	}
	m.opts.Dialer = func(Site) listen.Dialer { return listen.Dialer{} }
	for address, c := range map[string]struct {
		site     string
		unneeded func() bool
	}{
		"down": {}, "needed": {unneeded: func() bool { return false }},
		"unneeded": {unneeded: func() bool { return true }}, "working": {site: "s0"},
	} {
		m.routes[&Route{Dialer: func() (listen.Dialer, string) { return listen.Dialer{}, address }, Unneeded: c.unneeded}] = c.site
	}
	var got []string
	for _, r := range m.waysOut() {
		_, address := r.Dialer()
		got = append(got, address)
	}
	want = append(want, "down", "needed")
	slices.Sort(got)
	slices.Sort(want)
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestRotationIsToldOnlyOverNeededRoutes(t *testing.T) {
	for name, retired := range map[string][]*x509.Certificate{"no rotation": nil, "unneeded route": {oldCA.cert}} {
		l := listOf()
		l.retired = retired
		memberOf(l, nil).tellOfRotation(t.Context(), &Route{
			Unneeded: func() bool { return retired != nil },
			Dialer: func() (listen.Dialer, string) {
				t.Fatalf("%s: the route was dialled", name)
				return listen.Dialer{}, ""
			},
		})
	}
}
