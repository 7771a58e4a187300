package enroll

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"math/big"
	"os"
	"testing"
	"testing/synctest"
	"time"
)

func TestOverdue(t *testing.T) {
	futureCA := edited(*currentCA.cert, func(c *x509.Certificate) { c.NotBefore = time.Now().Add(time.Hour) })
	for _, c := range []struct {
		name    string
		list    *crl
		cert    *x509.Certificate
		settled bool
		want    bool
	}{
		{"new", listOf(), currentCA.issue("rome", Edge, siteKey), true, false},
		{"due", listOf(), currentCA.issue("rome", Edge, siteKey, issuedIn(-25*time.Minute)), true, false},
		{"past half of its lifetime", listOf(), currentCA.issue("rome", Edge, siteKey, issuedIn(-35*time.Minute)), true, true},
		{"not valid yet", listOf(), currentCA.issue("rome", Edge, siteKey, issuedIn(2*time.Hour)), true, true},
		{"CA not valid yet", noList(&futureCA, "paris"), currentCA.issue("rome", Edge, siteKey), true, true},
		{"retired CA", rotated(listOf()), oldCA.issue("rome", Edge, siteKey), true, true},
		{"retired CA, before the files are updated", rotated(listOf()), oldCA.issue("rome", Edge, siteKey), false, false},
	} {
		m := memberOf(c.list, c.cert)
		if c.settled {
			m.settled.Store(c.list)
		}
		if got := m.Overdue(); got != c.want {
			t.Errorf("%s: got %v, want %v", c.name, got, c.want)
		}
	}
}

func TestOverdueClients(t *testing.T) {
	m := memberOf(listOf(), currentCA.issue("paris", Interior, siteKey))
	m.dir = Dir(t.TempDir())
	check(os.WriteFile(m.dir.Path(registryFile), nil, fileMode))
	early, late := time.Now().Add(25*time.Minute), time.Now().Add(35*time.Minute)
	for _, c := range []struct {
		name string
		site Site
		want int
	}{
		{"less than half of the lifetime left", Site{Role: Client, State: joined, Expires: early}, 1},
		{"more than half left", Site{Role: Client, State: joined, Expires: late}, 0},
		{"expiry unknown", Site{Role: Client, State: joined}, 0},
		{"invitation", Site{Role: Client, State: invited, Expires: early}, 0},
		{"site", Site{Role: Edge, State: joined, Expires: early}, 0},
	} {
		m.cache.Store(&registryCache{lifetime: time.Hour, sites: index{byName: map[string]*record{"app": {Site: c.site}}}})
		if got := len(m.OverdueClients()); got != c.want {
			t.Errorf("%s: got %d clients, want %d", c.name, got, c.want)
		}
	}
}

func TestListenerIsCurrent(t *testing.T) {
	for _, c := range []struct {
		name   string
		ca     testCA
		issued time.Duration
		host   string
		want   bool
	}{
		{"current", currentCA, -15 * time.Minute, "mq:1", true},
		{"due", currentCA, -25 * time.Minute, "mq:1", false},
		{"not valid yet", currentCA, 2 * time.Hour, "mq:1", false},
		{"other CA", oldCA, 0, "mq:1", false},
		{"other host", currentCA, 0, "other:1", false},
	} {
		leaf := c.ca.issue(listenerName("rome"), listenerRole, siteKey, issuedIn(c.issued), func(c *x509.Certificate) { c.DNSNames = []string{"mq"} })
		if got := listenerIsCurrent(&tls.Certificate{Leaf: leaf}, currentCA.cert, []string{c.host}); got != c.want {
			t.Errorf("%s: got %v, want %v", c.name, got, c.want)
		}
	}
}

func TestDecide_NextCA(t *testing.T) {
	for _, c := range []struct {
		name                    string
		role                    string
		joining, asks, rotating bool
		want                    bool
	}{
		{"site asks", Edge, false, true, true, true},
		{"site asks without a rotation", Edge, false, true, false, false},
		{"site does not ask", Edge, false, false, true, false},
		{"site asks while it joins", Edge, true, true, true, false},
		{"client does not ask", Client, false, false, true, true},
	} {
		r, q := romeRecord(joined, serialA), &request{Next: c.asks, csr: &x509.CertificateRequest{PublicKey: siteKey.Public()}}
		if c.joining {
			r = &record{Site: Site{State: invited, Expires: time.Now().Add(time.Hour)}, TokenKey: Token{}.key()}
			q.Proof = proof(r.TokenKey, nil)
		}
		r.Role = c.role
		cas := trust{ca: currentCA.cert}
		if c.rotating {
			cas.next = nextCA.cert
		}
		if v, err := Dir("").decide(r, cas, q); err != nil || v.next != c.want {
			t.Errorf("%s: got next %v, %v; want %v", c.name, v.next, err, c.want)
		}
	}
}

func TestTrustIssuer(t *testing.T) {
	cas := trust{ca: currentCA.cert, next: nextCA.cert}
	for _, c := range []struct {
		name string
		der  []byte
		want *x509.Certificate
	}{
		{"from the next CA", nextCA.issue("rome", Edge, siteKey).Raw, nextCA.cert},
		{"from the current CA", currentCA.issue("rome", Edge, siteKey).Raw, currentCA.cert},
		{"no certificate", nil, currentCA.cert},
	} {
		if cas.issuer(c.der) != c.want {
			t.Errorf("%s: got the other CA", c.name)
		}
	}
}

func TestLineageFollow(t *testing.T) {
	cas := []successor{{Certificate: currentCA.cert.Raw}, {nextCA.cert.Raw, must(signWith(currentCA.key, kindSuccessor, nextCA.cert.Raw))}}
	for _, c := range []struct {
		name          string
		rotating      bool
		trusted, want *x509.Certificate
	}{
		{"overlap", true, currentCA.cert, currentCA.cert},
		{"finished", false, currentCA.cert, nextCA.cert},
		{"back to the overlap", true, nextCA.cert, nil},
		{"without the trusted CA", false, oldCA.cert, nil},
	} {
		got, err := lineage{CAs: cas, Rotating: c.rotating}.follow(c.trusted)
		if !got.ca.Equal(c.want) || errors.Is(err, errSignature) != (c.want == nil) {
			t.Errorf("%s: wrong CA or error: %v", c.name, err)
		}
	}
}

func TestInstall_DuringRotation(t *testing.T) {
	const changed = "the CA's key has changed meanwhile"
	l := rotating(listOf())
	m := memberOf(l, nil)
	m.dir = Dir(t.TempDir())
	abandoned, next := oldCA.issue("rome", Edge, siteKey), nextCA.issue("rome", Edge, siteKey)
	wantError(t, "certificate from another CA", m.install(abandoned, oldCA.cert, false), changed)
	wantError(t, "reserve from another CA", m.install(abandoned, oldCA.cert, true), changed)

	check(os.WriteFile(m.dir.Path(nextCertFile), encodePEM(pemCert, abandoned.Raw), fileMode))
	if m.reserve(l) != nil {
		t.Error("the certificate of an abandoned rotation counts as the reserve")
	}
	wantError(t, "reserve from the next CA", m.install(next, nextCA.cert, true), "")
	if !m.reserve(l).Equal(next) {
		t.Error("the reserve was not stored")
	}
}

func TestLagsBehind(t *testing.T) {
	retired, withReserve := romeRecord(joined, serialA), romeRecord(joined, serialA)
	retired.Certificate, withReserve.NextCertificate = oldCA.issue("rome", Interior, siteKey).Raw, nextCA.issue("rome", Interior, siteKey).Raw
	answered := func(hasNext bool) survey { return survey{answers: map[string]status{"rome": {HasNext: hasNext}}} }
	during, after := rotating(listOf()), rotated(listOf())
	for _, c := range []struct {
		name   string
		list   *crl
		record *record
		survey survey
		want   bool
	}{
		{"offline without a reserve", during, romeRecord(joined, serialA), survey{}, true},
		{"offline with a reserve", during, withReserve, survey{}, false},
		{"site has not stored the reserve", during, withReserve, answered(false), true},
		{"registry has lost the reserve", during, romeRecord(joined, serialA), answered(true), false},
		{"revoked", during, romeRecord(revoked, serialA), answered(false), false},
		{"finished, new certificate", after, romeRecord(joined, serialA), answered(false), false},
		{"finished, old certificate", after, retired, answered(false), true},
	} {
		if got := authorityOf(c.list).lagsBehind(c.record, c.survey); got != c.want {
			t.Errorf("%s: got %v, want %v", c.name, got, c.want)
		}
	}
}

func TestPromoteCertificates(t *testing.T) {
	for _, c := range []struct {
		name           string
		state          State
		issuer         testCA // of the reserve
		kept, promoted bool
	}{
		{"rotation under way", joined, nextCA, true, false},
		{"rotation finished", joined, currentCA, false, true},
		{"rotation finished, revoked site", revoked, currentCA, false, false},
		{"rotation abandoned", joined, oldCA, false, false},
	} {
		r, reserve := romeRecord(c.state, serialA), c.issuer.issue("rome", Interior, siteKey).Raw
		r.NextCertificate = reserve
		authorityOf(rotating(listOf()), r).promoteCertificates()
		if kept, promoted := r.NextCertificate != nil, bytes.Equal(r.Certificate, reserve); kept != c.kept || promoted != c.promoted {
			t.Errorf("%s: kept %v, promoted %v; want %v, %v", c.name, kept, promoted, c.kept, c.promoted)
		}
	}
}

func TestSettleTrust_EndOfRotation(t *testing.T) {
	reserve, renewed := currentCA.issue("rome", Edge, siteKey, issuedIn(-time.Minute)), currentCA.issue("rome", Edge, siteKey)
	for _, c := range []struct {
		name      string
		own, want *x509.Certificate
	}{
		{"certificate from the retired CA", oldCA.issue("rome", Edge, siteKey), reserve},
		{"certificate renewed meanwhile", renewed, renewed},
	} {
		d := Dir(t.TempDir())
		for name, cert := range map[string]*x509.Certificate{CAFile: currentCA.cert, CertFile: c.own, nextCertFile: reserve} {
			check(os.WriteFile(d.Path(name), encodePEM(pemCert, cert.Raw), fileMode))
		}
		check(d.settleTrust(rotated(listOf())))
		if right := must(d.readCert(CertFile)).Equal(c.want); !right || d.Has(nextCertFile) {
			t.Errorf("%s: right certificate %v, reserve left %v", c.name, right, d.Has(nextCertFile))
		}
	}
}

func TestSettleCA_StagedFiles(t *testing.T) {
	staged := encodeJSON(parcel{versioned{formatVersion}, 5, 10, map[string][]byte{registryFile: []byte("registry")}})
	for _, c := range []struct {
		name            string
		holder          string
		term            stamp
		number          int64
		installed, kept bool
	}{
		{"not committed", "paris", 5, 10, false, true},
		{"abandoned", "paris", 5, 11, false, false},
		{"moved here", "rome", 6, 11, true, false},
		{"moved elsewhere", "oslo", 6, 11, false, false},
	} {
		d, l := Dir(t.TempDir()), noList(currentCA.cert, c.holder)
		l.term, l.Number = c.term, big.NewInt(c.number)
		check(os.WriteFile(d.Path(stagedFile), staged, fileMode))
		check(d.settleCA(l, "rome"))
		if installed, kept := d.Has(registryFile), d.Has(stagedFile); installed != c.installed || kept != c.kept {
			t.Errorf("%s: installed %v, still staged %v; want %v, %v", c.name, installed, kept, c.installed, c.kept)
		}
	}
}

func TestStorePair(t *testing.T) {
	for _, c := range []struct {
		name, pem, twin string // before the call; an empty twin is missing
		changed         bool
		wantTwin        string
	}{
		{"unchanged", "new", "old store", false, "old store"},
		{"PKCS #12 file is missing", "new", "", false, "new store"},
		{"changed", "old", "old store", true, "new store"},
	} {
		d := Dir(t.TempDir())
		check(os.WriteFile(d.Path(CAFile), []byte(c.pem), fileMode))
		if c.twin != "" {
			check(os.WriteFile(d.Path(TrustStoreFile), []byte(c.twin), fileMode))
		}
		changed := must(d.storePair(CAFile, []byte("new"), TrustStoreFile, func() ([]byte, error) { return []byte("new store"), nil }))
		pem, twin := string(must(os.ReadFile(d.Path(CAFile)))), string(must(os.ReadFile(d.Path(TrustStoreFile))))
		if changed != c.changed || pem != "new" || twin != c.wantTwin {
			t.Errorf("%s: changed %v, files %q and %q", c.name, changed, pem, twin)
		}
	}
}

func TestFinishRotation_WithoutStart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) { // the command waits for a router that does not run
		d := newMesh(t)
		_, err := d.FinishRotation(t.Context(), false)
		wantError(t, "never rotated", err, "the CA's key has never been rotated")
		check(d.withAuthority((*authority).startRotation))
		check(d.withAuthority((*authority).finishRotation))
		_, err = d.FinishRotation(t.Context(), false)
		wantError(t, "finished already", err, "")
	})
}

func TestForeignCAs(t *testing.T) {
	d := Dir(t.TempDir())
	added := append(encodePEM(pemCert, currentCA.issue("other", Edge, siteKey).Raw), encodePEM(pemCert, []byte("unreadable"))...)
	check(os.WriteFile(d.Path(CAFile), append(encodePEM(pemCert, currentCA.cert.Raw), added...), fileMode))
	if got := d.foreignCAs(); !bytes.Equal(got, added) {
		t.Errorf("got %s; want the two blocks that are not the mesh's CA", got)
	}
}
