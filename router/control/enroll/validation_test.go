package enroll

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/json"
	"errors"
	"fmt"
	"math/big"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"sluice/router/control/enroll/internal/overlay"
)

func TestParseAddress_Parts(t *testing.T) {
	longest := strings.Repeat("h", 298) + ":1"
	for text, want := range map[string]string{
		"ws://host/a":       "ws://host:80/a",
		"http://host/a":     "ws://host:80/a",
		"ws://host/a?query": "",
		"ws://host/a#part":  "",
		"[fe80::1]:1":       "[fe80::1]:1",
		"[fe80::1%25eth]:1": "",
		longest:             longest,
		"h" + longest:       "",
	} {
		a, err := ParseAddress(text)
		if a.String() != want || (err != nil) != (want == "") {
			t.Errorf("%q: got %q, %v; want %q", text, a, err, want)
		}
	}
}

func TestParseClientHosts_NameLength(t *testing.T) {
	labels := strings.Repeat("a.", 126)
	_, err := ParseClientHosts(labels+"a", "1")
	wantError(t, "253 bytes", err, "")
	_, err = ParseClientHosts(labels+"ab", "1")
	wantError(t, "254 bytes", err, "is not a host that clients can connect to")
}

func TestHostNames(t *testing.T) {
	if got := fmt.Sprintf("%q", hostNames([]string{"a:1", "no-port", "b:1", "a:2"})); got != `["a" "b"]` {
		t.Errorf("got %s; want a and b", got)
	}
}

func TestDecodeToken_Fields(t *testing.T) {
	const damaged = "the token is incomplete or has been altered"
	for _, c := range []struct{ name, role, want string }{
		{"rome", Interior, ""},
		{"rome", Edge, ""},
		{"rome", Client, ""},
		{"rome", listenerRole, damaged},
		{"../rome", Edge, damaged},
		{"all", Edge, damaged},
	} {
		text := Token{Name: c.name, Role: c.role, Via: addr("paris:1")}.Encode()
		_, err := decodeToken(strings.TrimPrefix(text, tokenPrefix))
		wantError(t, c.name+" as "+c.role, err, c.want)
	}
}

func TestParseCSR(t *testing.T) {
	const malformed = "the certificate request is malformed"
	csr := func(key crypto.Signer, name string) []byte { return must(newCSR(key, name, Address{})) }
	for _, c := range []struct {
		name string
		der  []byte
		want string
	}{
		{"valid", csr(siteKey, "rome"), ""},
		{"Ed25519 key", csr(ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize)), "rome"), malformed},
		{"P-224 key", csr(must(ecdsa.GenerateKey(elliptic.P224(), rand.Reader)), "rome"), malformed},
		{"invalid name", csr(siteKey, "rome\n"), malformed},
		{"wrong signature", edited(csr(siteKey, "rome"), func(der *[]byte) { (*der)[len(*der)-1] ^= 1 }), malformed},
	} {
		_, _, err := parseCSR(c.der)
		wantError(t, c.name, err, c.want)
	}
}

func TestParseIssued(t *testing.T) {
	const another = "the server sent a certificate for another site"
	for _, c := range []struct {
		name string
		cert *x509.Certificate
		want string
	}{
		{"as requested", currentCA.issue("rome", Edge, siteKey), ""},
		{"other name", currentCA.issue("oslo", Edge, siteKey), another},
		{"other role", currentCA.issue("rome", Interior, siteKey), another},
		{"other key", currentCA.issue("rome", Edge, otherKey), another},
		{"other kind of key", currentCA.issue("rome", Edge, ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))), another},
		{"other CA", nextCA.issue("rome", Edge, siteKey), "unknown authority"},
		{"expired", currentCA.issue("rome", Edge, siteKey, issuedIn(-2*time.Hour)), `the certificate of "rome" is not valid now`},
		{"only for servers", currentCA.issue("rome", Edge, siteKey, forServers), "incompatible key usage"},
	} {
		_, err := parseIssued(c.cert.Raw, currentCA.cert, siteKey, "rome", Edge)
		wantError(t, c.name, err, c.want)
	}
}

func TestStoreListener(t *testing.T) {
	const another = "the CA sent another certificate than that of the listener"
	d := Dir(t.TempDir())
	for _, c := range []struct {
		name string
		cert *x509.Certificate
		want string
	}{
		{"other site", currentCA.issue(listenerName("oslo"), listenerRole, siteKey, forServers), another},
		{"other role", currentCA.issue(listenerName("rome"), Interior, siteKey, forServers), another},
		{"other key", currentCA.issue(listenerName("rome"), listenerRole, otherKey, forServers), another},
		{"as requested", currentCA.issue(listenerName("rome"), listenerRole, siteKey, forServers), ""},
	} {
		_, err := d.storeListener(c.cert.Raw, currentCA.cert, siteKey, "rome")
		wantError(t, c.name, err, c.want)
		if stored := d.Has(ListenerFile); stored != (c.want == "") {
			t.Errorf("%s: stored is %v", c.name, stored)
		}
	}
}

func TestVerifyServer(t *testing.T) {
	const otherCA = "not from the CA that the token pins"
	token := Token{Role: Edge, pin: sha256.Sum256(currentCA.cert.Raw)}
	server, stranger := currentCA.issue("paris", Interior, siteKey), nextCA.issue("paris", Interior, siteKey)
	for _, c := range []struct {
		name  string
		chain []*x509.Certificate
		want  string
	}{
		{"server and pinned CA", []*x509.Certificate{server, currentCA.cert}, ""},
		{"no CA", []*x509.Certificate{server}, otherCA},
		{"a third certificate", []*x509.Certificate{server, currentCA.cert, nextCA.cert}, otherCA},
		{"other CA", []*x509.Certificate{stranger, nextCA.cert}, otherCA},
		{"not signed by the pinned CA", []*x509.Certificate{stranger, currentCA.cert}, otherCA},
	} {
		wantError(t, c.name, token.verifyServer(c.chain), c.want)
	}
}

func TestMemberPeer(t *testing.T) {
	const noCertificate = "must present a certificate"
	rome := &tls.ConnectionState{PeerCertificates: []*x509.Certificate{currentCA.issue("rome", Interior, siteKey)}}
	for _, c := range []struct {
		name  string
		state *tls.ConnectionState
		rival *crl
		want  string
	}{
		{"certificate", rome, nil, ""},
		{"no TLS", nil, nil, noCertificate},
		{"no certificate", new(tls.ConnectionState), nil, noCertificate},
		{"forked CRL revokes another site", rome, revoking(listOf(), serialB), ""},
		{"forked CRL revokes the peer", rome, revoking(listOf(), serialA), `site "rome" has been revoked`},
	} {
		m := &Member{crl: listOf(), rival: c.rival}
		_, _, err := m.Peer(c.state)
		wantError(t, c.name, err, c.want)
	}
}

func TestParseCRL_Content(t *testing.T) {
	const (
		noSites = "the CRL does not list the sites"
		invalid = "the CRL has an invalid entry"
		paris   = `{"name":"paris","role":"interior","state":"joined"}`
	)
	withRome := func(holder, fields string) []byte {
		text := `{"holder":"` + holder + `","entries":[` + paris + `,{"name":"rome","role":"interior",` + fields + `}]}`
		return currentCA.signCRL(big.NewInt(1), newExtension(oidRoster, []byte(text)))
	}
	legacy := func(numberBits uint, sites string) []byte {
		return currentCA.signCRL(new(big.Int).Lsh(big.NewInt(1), numberBits-1), newExtension(oidSites, []byte(sites)))
	}
	for _, c := range []struct {
		name string
		der  []byte
		want string
	}{
		{"joined", withRome("paris", `"state":"joined"`), ""},
		{"revoked", withRome("paris", `"state":"revoked"`), ""},
		{"invited", withRome("paris", `"state":"invited"`), invalid},
		{"serial", withRome("paris", `"state":"joined","serial":"a0"`), ""},
		{"serial is no number", withRome("paris", `"state":"joined","serial":"x"`), invalid},
		{"serial is zero", withRome("paris", `"state":"joined","serial":"0"`), invalid},
		{"serial in upper case", withRome("paris", `"state":"joined","serial":"A0"`), invalid},
		{"holder has joined", withRome("rome", `"state":"joined"`), ""},
		{"holder is revoked", withRome("rome", `"state":"revoked"`), noSites},
		{"holder is unknown", withRome("oslo", `"state":"joined"`), noSites},
		{"duplicate name", withRome("paris", `"state":"joined"},{"name":"rome","role":"edge","state":"joined"`), noSites},
		{"legacy", legacy(63, "["+paris+"]"), ""},
		{"number of 64 bits", legacy(64, "["+paris+"]"), noSites},
		{"legacy without sites", legacy(63, "[]"), noSites},
		{"legacy with a field of the wrong type", legacy(63, `[{"name":"paris","role":"interior","state":"joined","address":1}]`), noSites},
	} {
		_, err := parseCRL(c.der, currentCA.cert)
		wantError(t, c.name, err, c.want)
	}
}

func TestRegistryValidate(t *testing.T) {
	const invalid = "entry 2 of sites is incomplete, invalid or a duplicate"
	const issued = `,"keyDigest":"AA==","serials":["a0"]`
	for fields, want := range map[string]string{
		`"name":"rome","role":"edge","state":"invited"`:                   "",
		`"name":"paris","role":"edge","state":"invited"`:                  invalid,
		`"name":"ro me","role":"edge","state":"invited"`:                  invalid,
		`"name":"rome","role":"admin","state":"invited"`:                  invalid,
		`"name":"rome","role":"edge","state":"invited"` + issued:          invalid,
		`"name":"rome","role":"edge","state":"joined"` + issued:           "",
		`"name":"rome","role":"edge","state":"expired"` + issued:          invalid,
		`"name":"rome","role":"edge","state":"joined"`:                    invalid,
		`"name":"rome","role":"edge","state":"joined","recovered":true`:   "",
		`"name":"rome","role":"edge","state":"revoked"`:                   "",
		`"name":"rome","role":"edge","state":"revoked","serials":["a0"]`:  invalid,
		`"name":"rome","role":"edge","state":"joined","keyDigest":"AA=="`: invalid,
	} {
		g := registry{LifetimeSeconds: 60}
		check(json.Unmarshal([]byte(`[{"name":"paris","role":"interior","state":"revoked"},{`+fields+`}]`), &g.Sites))
		wantError(t, fields, g.validate(), want)
	}
}

func TestCheckLifetime(t *testing.T) {
	const outside = "between 10 seconds and 10 years"
	for seconds, want := range map[int64]string{9: outside, 10: "", 315_360_000: "", 315_360_001: outside} {
		wantError(t, fmt.Sprint(seconds, " seconds"), checkLifetime(seconds), want)
	}
}

func TestLoadAuthority_HolderAndKey(t *testing.T) {
	const unfit = `site "rome" holds the CA, so it must have joined, and have an address`
	holder := edited(*romeRecord(joined, serialA), func(r *record) { r.Address = addr("rome:1") })
	d := Dir(t.TempDir())
	for _, c := range []struct {
		name   string
		record record
		key    crypto.Signer
		want   string
	}{
		{"valid", holder, currentCA.key, ""},
		{"no record of the holder", edited(holder, func(r *record) { r.Name = "oslo" }), currentCA.key, unfit},
		{"holder is revoked", edited(holder, func(r *record) { r.State = revoked }), currentCA.key, unfit},
		{"holder has no address", edited(holder, func(r *record) { r.Address = Address{} }), currentCA.key, unfit},
		{"key of another CA", holder, oldCA.key, "is not the key of the mesh's CA"},
	} {
		check(os.WriteFile(d.Path(caKeyFile), encodeKey(c.key), fileMode))
		check(os.WriteFile(d.Path(registryFile), encodeJSON(registry{versioned{formatVersion}, 60, []*record{&c.record}}), fileMode))
		_, err := d.loadAuthority(noList(currentCA.cert, "rome"))
		wantError(t, c.name, err, c.want)
	}
}

// An interrupted Init resumes only with the arguments that it began with.
func TestInit_ResumesWithSameArguments(t *testing.T) {
	d := newMesh(t)
	check(os.Remove(d.Path(ConfigFile)))
	resume := func(name, at string, lifetime time.Duration, clientHosts ...string) error {
		return d.InitWith(name, addr(at), lifetime, clientHosts, []byte("conf"))
	}
	occupied := registryFile + " exists already"
	wantError(t, "other name", resume("rome", "paris:1", time.Hour), occupied)
	wantError(t, "other address", resume("paris", "paris:2", time.Hour), occupied)
	wantError(t, "other lifetime", resume("paris", "paris:1", time.Minute), occupied)
	wantError(t, "other client hosts", resume("paris", "paris:1", time.Hour, "mq:5671"), occupied)

	check(os.Remove(d.Path(registryFile)))
	occupied = CRLFile + " exists already"
	wantError(t, "other name, no registry", resume("rome", "paris:1", time.Hour), occupied)
	wantError(t, "other address, no registry", resume("paris", "paris:2", time.Hour), occupied)
	wantError(t, "same arguments", resume("paris", "paris:1", time.Hour), "")
}

func TestJoinedAs(t *testing.T) {
	d := newMesh(t)
	if site, ok := d.joinedAs("paris"); !ok || site.Name != "paris" {
		t.Errorf("complete directory: got %v, %v", site, ok)
	}
	if _, ok := d.joinedAs("rome"); ok {
		t.Error("a site that the CRL lacks counts as joined")
	}
	for _, name := range []string{ConfigFile, CertFile, KeyFile, CRLFile} {
		check(os.Rename(d.Path(name), d.Path("aside")))
		if _, ok := d.joinedAs("paris"); ok {
			t.Errorf("a site without %s counts as joined", name)
		}
		check(os.Rename(d.Path("aside"), d.Path(name)))
	}
}

func anySignature(string, []byte, []byte) error { return nil }

func unsignedDocument(p documentPayload) []byte {
	return must(json.Marshal(documentEnvelope{Payload: must(json.Marshal(p))}))
}

func TestParseDocument_Versions(t *testing.T) {
	const invalid = "its version is not valid"
	for _, c := range []struct {
		version, previous int64
		want              string
	}{
		{1, -1, ""},
		{0, -1, invalid},
		{99_999_999_999_999, 0, ""},
		{100_000_000_000_000, 0, invalid},
		{5, 4, ""},
		{5, 5, invalid},
	} {
		_, err := parseDocument(unsignedDocument(documentPayload{Version: c.version, Previous: c.previous}), anySignature)
		wantError(t, fmt.Sprint(c.version, " after ", c.previous), err, c.want)
	}
}

func TestDecodeDocuments(t *testing.T) {
	const noList = "it is not a list of documents"
	signed := unsignedDocument(documentPayload{Version: 1, UsersDigest: usersDigest([]byte("users"))})
	file := func(version int, documents ...storedDocument) string {
		return string(encodeJSON(storedDocuments{versioned: versioned{version}, Documents: documents}))
	}
	for _, c := range []struct{ name, text, want string }{
		{"without verifiers", file(1, storedDocument{Signed: signed}), ""},
		{"with verifiers", file(1, storedDocument{signed, []byte("users")}), ""},
		{"altered verifiers", file(1, storedDocument{signed, []byte("other")}), "its users have been altered"},
		{"trailing value", file(1, storedDocument{Signed: signed}) + "{}", noList},
		{"other format", file(2, storedDocument{Signed: signed}), noList},
		{"no documents", file(1), noList},
	} {
		_, err := decodeDocuments(c.text, anySignature, true)
		wantError(t, c.name, err, c.want)
	}
}

func TestIsExportedCA(t *testing.T) {
	bundle := trust{ca: currentCA.cert, next: nextCA.cert}.bundle()
	for _, c := range []struct {
		name string
		data []byte
		want bool
	}{
		{"PEM bundle", bundle, true},
		{"trailing blank lines", slices.Concat(bundle, []byte("\n \n")), true},
		{"trailing text", slices.Concat(bundle, []byte("notes\n")), false},
		{"a key", slices.Concat(bundle, encodeKey(siteKey)), false},
		{"another certificate", slices.Concat(bundle, encodePEM(pemCert, currentCA.issue("rome", Edge, siteKey).Raw)), false},
		{"trust store", must(trust{ca: currentCA.cert}.trustStore()), true},
	} {
		if got := IsExportedCA(c.data); got != c.want {
			t.Errorf("%s: got %v, want %v", c.name, got, c.want)
		}
	}
}

func TestServeStage_ShortBody(t *testing.T) {
	m := memberOf(listOf(), nil)
	for _, body := range [][]byte{nil, {1}, {3, 0, 0}} {
		_, err := m.serveStage(t.Context(), overlay.Request{Body: body})
		wantError(t, fmt.Sprintf("%x", body), err, "it is not signed by the mesh's CA")
	}
}

func TestAnswerRelayed_Malformed(t *testing.T) {
	m := memberOf(listOf(), currentCA.issue("oslo", Interior, otherKey))
	csr := string(must(json.Marshal(must(newCSR(siteKey, "rome", Address{})))))
	for _, c := range []struct {
		name, body string
		malformed  bool
	}{
		{"4096 bytes", fmt.Sprintf("%-4096s", `{"csr":`+csr+`}`), false},
		{"4097 bytes", fmt.Sprintf("%-4097s", `{"csr":`+csr+`}`), true},
		{"field of the wrong type", `{"csr":` + csr + `,"hops":"1"}`, true},
	} {
		if _, err := m.answerRelayed(t.Context(), []byte(c.body), "rome"); errors.Is(err, errMalformed) != c.malformed {
			t.Errorf("%s: got %v; want malformed %v", c.name, err, c.malformed)
		}
	}
}

func TestListFor(t *testing.T) {
	rome := romeEntry(joined, serialA, 1)
	for _, c := range []struct {
		name    string
		entry   entry
		key     crypto.Signer
		wantCRL bool
		want    bool
	}{
		{"joined site", rome, siteKey, true, true},
		{"not asked for", rome, siteKey, false, false},
		{"other key", rome, otherKey, true, false},
		{"unknown name", edited(rome, func(e *entry) { e.Name = "oslo" }), siteKey, true, false},
		{"revoked site", edited(rome, func(e *entry) { e.State = revoked }), siteKey, true, false},
		{"client", edited(rome, func(e *entry) { e.Role = Client }), siteKey, true, false},
	} {
		q := &request{WantCRL: c.wantCRL, csr: &x509.CertificateRequest{Subject: pkix.Name{CommonName: "rome"}, PublicKey: c.key.Public()}}
		if got := memberOf(listOf(c.entry), nil).listFor(q) != nil; got != c.want {
			t.Errorf("%s: gets the CRL: %v, want %v", c.name, got, c.want)
		}
	}
}

func TestDecide_Token(t *testing.T) {
	const unknown = "the token is not valid"
	tokenKey := Token{Name: "rome"}.key()
	invitation := func(key []byte) *record {
		return &record{Site: Site{Name: "rome", Role: Edge, State: invited, Expires: time.Now().Add(time.Hour)}, TokenKey: key}
	}
	for _, c := range []struct {
		name     string
		record   *record
		proofKey []byte
		want     string
	}{
		{"invited", invitation(tokenKey), tokenKey, ""},
		{"unknown name", nil, tokenKey, unknown},
		{"other token", invitation(tokenKey), Token{Name: "oslo"}.key(), unknown},
		{"record without a token", invitation(nil), nil, unknown},
	} {
		q := &request{CSR: []byte("csr"), Proof: proof(c.proofKey, []byte("csr")), csr: &x509.CertificateRequest{PublicKey: siteKey.Public()}}
		_, err := Dir("").decide(c.record, trust{ca: currentCA.cert}, q)
		wantError(t, c.name, err, c.want)
	}
}

func TestHoldsName(t *testing.T) {
	for _, c := range []struct {
		name   string
		record record
		want   bool
	}{
		{"invited site", record{Site: Site{Role: Edge, State: invited}}, true},
		{"cancelled invitation", record{Site: Site{Role: Edge, State: revoked}}, false},
		{"revoked site with a certificate", record{Site: Site{Role: Edge, State: revoked}, Certificate: []byte{0}}, true},
		{"revoked site with a serial number", record{Site: Site{Role: Edge, State: revoked}, Serials: []string{serialA}}, true},
		{"revoked client", record{Site: Site{Role: Client, State: revoked}, Serials: []string{serialA}}, false},
	} {
		if got := c.record.holdsName(); got != c.want {
			t.Errorf("%s: got %v, want %v", c.name, got, c.want)
		}
	}
}

func TestCancelledInvitationFreesItsName(t *testing.T) {
	for _, c := range []struct {
		state            State
		asClient, asHost string
	}{
		{invited, `"rome" is the name of a site`, `client host "rome" is the name of another site`},
		{revoked, "", ""},
	} {
		a := authorityOf(listOf(), romeRecord(c.state, ""))
		a.dir = Dir(t.TempDir())
		wantError(t, string(c.state), a.checkNewName(&record{Site: Site{Name: "rome", Role: Client}}), c.asClient)
		wantError(t, string(c.state), a.checkHosts("oslo", []string{"rome:5671"}), c.asHost)
	}
}

func TestCanHold(t *testing.T) {
	at := addr("host:1")
	a := authorityOf(listOf(),
		&record{Site: Site{Name: "rome", Role: Interior, State: joined, Address: at}},
		&record{Site: Site{Name: "oslo", Role: Interior, State: revoked, Address: at}},
		&record{Site: Site{Name: "shop", Role: Edge, State: joined, Address: at}},
		&record{Site: Site{Name: "home", Role: Interior, State: joined}})
	for name, want := range map[string]string{
		"rome": "", "lima": `no site "lima" has joined`, "oslo": `no site "oslo" has joined`, "shop": "is not an interior site", "home": "has no address",
	} {
		wantError(t, name, a.canHold(name), want)
	}
}

func TestCAFilesMissing(t *testing.T) {
	d := newMesh(t)
	_, l, err := d.readTrust()
	check(err)
	_, err = d.loadBackup(l)
	wantError(t, "complete backup", err, "")
	for _, name := range []string{caKeyFile, registryFile} {
		check(os.Rename(d.Path(name), d.Path("aside")))
		_, err = d.loadBackup(l)
		wantError(t, "backup without "+name, err, "name a copy of the directory of the site that held the CA")
		check(os.Rename(d.Path("aside"), d.Path(name)))
	}

	check(os.Remove(d.Path(registryFile)))
	if sites, err := d.Sites(); err != nil || len(sites) != 1 {
		t.Errorf("without the registry: got %v, %v; want the site in the CRL", sites, err)
	}
	check(os.Remove(d.Path(caKeyFile)))
	check(os.Remove(d.Path(ConfigFile)))
	wantError(t, "init with only a site's key", initParis(d), KeyFile+" exists already")
}
