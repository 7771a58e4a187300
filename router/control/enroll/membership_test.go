package enroll

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"math/big"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rs/zerolog"
	"software.sslmate.com/src/go-pkcs12"

	"sluice/router/control/enroll/internal/overlay"
)

func TestMembershipByTheCRL(t *testing.T) {
	shop := edited(siteAt("shop", joined, ""), func(e *entry) { e.Role, e.Users = Edge, true })
	oslo := edited(siteAt("oslo", revoked, "", "oslo:1"), func(e *entry) { e.Users = true })
	l := listOf(shop, oslo)
	m := memberOf(l, currentCA.issue("paris", Interior, siteKey))
	wantSame(t, m.view(), overlay.View{CA: "paris", Sites: []overlay.Site{{Name: "paris"}, {Name: "shop", Edge: true, Secrets: true}}, Revoked: []string{"oslo"}})
	wantSame(t, m.Joined(), []string{"paris", "shop"})
	wantSame(t, []bool{m.Revoked("paris"), m.Revoked("shop"), m.Revoked("oslo"), m.Revoked("unknown")}, []bool{false, false, true, false})
	wantSame(t, []bool{l.entitles("paris", Interior), l.entitles("shop", Edge), l.entitles("oslo", Edge), l.entitles("unknown", Edge)}, []bool{true, true, false, false})
	wantSame(t, []bool{m.IsOnlyInterior(), memberOf(listOf(siteAt("rome", joined, "")), m.cert.Load()).IsOnlyInterior()}, []bool{true, false})
	reason, _ := m.Obsolete("unknown", "host", "1")
	wantSame(t, reason, "")

	var log strings.Builder
	m.opts = MemberOptions{Log: zerolog.New(&log), OnCRL: func() { log.WriteString("changed\n") }}
	m.announce(l)
	m.announce(revoking(l, serialA))
	wantSame(t, m.Revoked("paris"), true)
	if lines := strings.Split(log.String(), "\n"); len(lines) != 4 || !strings.Contains(lines[1], "this router is excluded from the mesh") {
		t.Errorf("logged %q", lines)
	}
}

func TestListenerFailure(t *testing.T) {
	const failing = "Renewal is failing. Start the router that holds the mesh's CA"
	valid, old := &x509.Certificate{NotAfter: time.Now().Add(time.Hour)}, &x509.Certificate{NotAfter: time.Now().Add(-time.Hour)}
	for _, c := range []struct {
		hosts []string
		leaf  *x509.Certificate
		why   *string
		want  []any
	}{
		{nil, nil, nil, []any{"is missing, because the site has no client hosts", `Run "sluice mesh update rome --client-hosts HOST" at the CA's site, or remove the listener`, true}},
		{[]string{"h:1"}, valid, nil, []any{"", "", false}},
		{[]string{"h:1"}, nil, new("no CA"), []any{"is missing: no CA", failing, true}},
		{[]string{"h:1"}, old, new("no CA"), []any{"has expired: no CA", failing, true}},
		{[]string{"h:1"}, valid, new("no CA"), []any{"is due for renewal: no CA", failing, false}},
	} {
		m := memberOf(listOf(siteAt("rome", joined, "", c.hosts...)), currentCA.issue("rome", Interior, siteKey))
		if m.listenerFailure.Store(c.why); c.leaf != nil {
			m.listener.Store(&tls.Certificate{Leaf: c.leaf})
		}
		text, advice, unusable := m.ListenerFailure()
		wantSame(t, []any{text, advice, unusable}, c.want)
	}
}

func TestAcceptClients(t *testing.T) {
	client := currentCA.issue("app", Client, siteKey)
	wantError(t, "an ordinary listener", verify(client, currentCA.cert, x509.ExtKeyUsageClientAuth), "unhandled critical extension")
	for auth, want := range map[tls.ClientAuthType]tls.ClientAuthType{
		tls.NoClientCert: tls.NoClientCert, tls.VerifyClientCertIfGiven: tls.RequestClientCert, tls.RequireAndVerifyClientCert: tls.RequireAnyClientCert,
	} {
		c := &tls.Config{VerifyConnection: func(s tls.ConnectionState) error {
			return verify(s.PeerCertificates[0], currentCA.cert, x509.ExtKeyUsageClientAuth)
		}}
		acceptClients(c, auth)
		wantSame(t, c.ClientAuth, want)
		wantError(t, "own client", c.VerifyConnection(tls.ConnectionState{PeerCertificates: []*x509.Certificate{client}}), "")
		stranger := nextCA.issue("app", Client, siteKey)
		wantError(t, "another CA's client", c.VerifyConnection(tls.ConnectionState{PeerCertificates: []*x509.Certificate{stranger}}), "unknown authority")
	}
}

func TestIssueListener(t *testing.T) {
	r := romeRecord(joined, serialA)
	a := authorityOf(listOf(), r)
	_, err := a.issueListener(r, siteKey.Public())
	wantError(t, "without hosts", err, `site "rome" has no client hosts`)
	r.ClientHosts = []string{"rome.example:1", "192.0.2.1:1", "[2001:db8::1]:1"}
	c := must(x509.ParseCertificate(must(a.issueListener(r, siteKey.Public()))))
	wantSame(t, fmt.Sprint(c.Subject, c.DNSNames, c.IPAddresses, IsSite(c)), "CN=rome listener,OU=listener [rome.example 192.0.2.1] [192.0.2.1 2001:db8::1] false")
	wantSame(t, []any{serialOf(c), c.SerialNumber.Bit(39)}, []any{serialA, uint(1)})
}

// Sites of other versions must compute the same bytes.
func TestSignedBytes(t *testing.T) {
	wantSame(t, string(statement("document", []byte("x"))), "sluice mesh document\x00x")
	wantSame(t, fmt.Sprintf("%x", proof([]byte("Jefe"), []byte("what do ya want for nothing?"))), // RFC 4231, test case 2
		"5bdcc146bf60754e6a042426089575c75a003f089d2739839dec58b964ec3843")
}

func TestSerialsAndStamps(t *testing.T) {
	synctest.Test(t, func(t *testing.T) { // the clock says 946684800 s, which is 0x386d4380
		wantSame(t, nextSerial(&x509.Certificate{SerialNumber: big.NewInt(0xa0000000007)}).Text(16), "a00386d4380")
		wantSame(t, []stamp{stamp(5).next(), farFuture.next()}, []stamp{946684800000, farFuture + 1})
	})
	r := romeRecord(joined, serialA)
	for _, serial := range []int64{1, 2, 3, 4, 5, 6, 7, 8, 8} {
		r.addSerial(&x509.Certificate{SerialNumber: big.NewInt(serial)})
	}
	wantSame(t, r.Serials, []string{serialA, "2", "3", "4", "5", "6", "7", "8"})
}

func TestEntrySettings(t *testing.T) {
	earlier := siteAt("rome", joined, "old:1")
	earlier.Changed = changes{farFuture, farFuture + 10, farFuture + 20}
	later := siteAt("rome", joined, "new:1", "h:1")
	later.Users = true
	later.stampSettings(earlier)
	wantSame(t, later.Changed, changes{farFuture + 1, farFuture + 11, farFuture + 21})
	wantSame(t, []bool{later.takeSettings(earlier), earlier.takeSettings(later)}, []bool{false, true})
	later.Former = []Address{addr("old:1")}
	wantSame(t, string(encodeJSON(earlier)), string(encodeJSON(later)))

	later.remember(Address{}, addr("old:1"))
	wantSame(t, len(later.Former), 1)
	for _, s := range numberedSites(9) {
		later.remember(s.Address)
	}
	wantSame(t, fmt.Sprint(later.Former), "[old:1 s2:1 s3:1 s4:1 s5:1 s6:1 s7:1 s8:1]")
}

func TestAddressOfAJoiningSite(t *testing.T) {
	at := addr("rome:1")
	interior, edge := &record{Site: Site{Role: Interior}}, &record{Site: Site{Name: "shop", Role: Edge}}
	wantSame(t, []Address{
		interior.addressFor(&request{address: at}), interior.addressFor(&request{address: at, Unreachable: true}), edge.addressFor(&request{address: at}),
	}, []Address{at, {}, {}})
	a := authorityOf(listOf())
	wantError(t, "edge", a.setAddress(edge, at), "is an edge site")
	wantError(t, "empty", a.setAddress(interior, Address{}), "cannot be empty")
	d := newMesh(t)
	wantError(t, "taken", ask(newCAMember(t, d), invite(d, "rome", Interior), siteKey, addr("paris:1")), `site "paris" has the address paris:1 already`)
	for text, want := range map[string][]string{"a": {"m", ""}, "ws://a": {"", "m"}, "wss://a": {"m-https", "m"}} {
		outer, tunnel := addr(text).Profiles("m")
		wantSame(t, []string{outer, tunnel}, want)
	}
}

func TestLimitsOnLists(t *testing.T) {
	var names []string
	for i := range 50 {
		names = append(names, fmt.Sprint("host", i))
	}
	wantSame(t, Names(names[:22]), strings.Join(names[:20], ", ")+" and 2 more")
	_, err := ParseClientHosts(strings.Join(names, ","), "5671")
	wantError(t, "many hosts", err, "512 bytes in all")
	_, err = ParseClientHosts("::ffff:0.0.0.0", "5671")
	wantError(t, "unspecified address", err, "is not a host")

	long := strings.Repeat("x", 5000)
	a := SiteAnswer{DocumentStatus: DocumentStatus{Failure: long}, Preview: Preview{Changes: slices.Repeat([]Effect{{"+", long, long}}, 300), Warnings: []string{long}}}
	data := must(a.encode())
	var got SiteAnswer
	check(json.Unmarshal(data, &got))
	if len(data) > overlay.MaxReplyToAll || len(got.Changes) < 10 || len(got.Changes)+got.Omitted != 300 || len(got.Failure) > 2010 || len(got.Warnings[0]) > 410 {
		t.Errorf("%d bytes, with %d changes and %d omitted", len(data), len(got.Changes), got.Omitted)
	}
}

func TestRefusalHidesItsCause(t *testing.T) {
	var told []string
	m := &Member{opts: MemberOptions{OnRefusal: func(peer, reason string) { told = append(told, peer, reason) }}}
	partial := message{Hops: 3, CRL: []byte("crl"), Certificate: []byte("certificate")}
	wantSame(t, m.refuse("a", partial, errors.New("a secret path")), message{Refusal: errBroken, Hops: 3, CRL: []byte("crl")})
	wantSame(t, m.refuse("b", message{}, fmt.Errorf("site: %w", errRevoked)), message{Refusal: errRevoked})
	wantSame(t, told, []string{"a", string(errBroken), "b", string(errRevoked)})
}

func TestOnlyAJoiningSiteGetsTheDocument(t *testing.T) {
	d := newMesh(t)
	doc := publishText(d, "first", "")
	m := newCAMember(t, d)
	site, client := message{Certificate: currentCA.issue("rome", Edge, siteKey).Raw}, message{Certificate: currentCA.issue("app", Client, siteKey).Raw}
	joining := &request{Proof: []byte{1}}
	wantSame(t, [][]byte{m.withDocument(joining, site).Document, m.withDocument(joining, client).Document, m.withDocument(new(request), site).Document},
		[][]byte{doc.envelope, nil, nil})
}

func TestCAFilesDuringRotation(t *testing.T) {
	a := authorityOf(rotating(listOf()))
	a.nextKey, a.term = nextCA.key, 7
	wantSame(t, string(encodeJSON(a.pack())), string(encodeJSON(parcel{versioned{1}, 7, 0, map[string][]byte{
		caKeyFile: encodeKey(currentCA.key), nextKeyFile: encodeKey(nextCA.key), registryFile: encodeJSON(a.registry),
	}})))
	wantSame(t, must(pkcs12.DecodeTrustStore(must(a.trustStore()), StorePassword)), []*x509.Certificate{currentCA.cert, nextCA.cert})
}

// A CA from a backup that is older than a site takes the site back when a neighbour reports its certificate.
func TestUnlistedCertificateIsRecovered(t *testing.T) {
	d := newMesh(t)
	m := newCAMember(t, d)
	c := testCA{must(d.readCert(CAFile)), must(d.readKey(caKeyFile))}.issue("rome", Edge, siteKey, issuedIn(time.Minute))
	l, _ := m.current()
	m.notice(l, m.cert.Load())
	m.notice(l, c)
	wantSame(t, len(m.unlisted), 1)
	must(m.serveUnlisted(t.Context(), overlay.Request{Body: c.Raw}))
	l, _ = m.current()
	want := entry{Site: Site{Name: "rome", Role: Edge, State: joined}, Serial: serialA, Key: keyDigest(siteKey.Public()), Since: issuedAt(c)}
	want.Changed = unknownSettings
	wantSame(t, string(encodeJSON(l.byName["rome"])), string(encodeJSON(want)))
	wantSame(t, string(l.extension(oidSites)),
		`[{"name":"paris","role":"interior","state":"joined","address":"paris:1"},{"name":"rome","role":"edge","state":"joined"}]`)
}
