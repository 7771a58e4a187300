package pki

import (
	"crypto/x509"
	"encoding/pem"
	"errors"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/rs/zerolog"

	"sluice/router/control/tlsprofile"
)

func appendFile(t *testing.T, path string, more []byte) {
	if err := os.WriteFile(path, append(must(os.ReadFile(path)), more...), 0o600); err != nil {
		t.Fatal(err)
	}
}

// expiring returns what Check says is about to expire, or has.
func expiring(spec tlsprofile.Spec) string {
	var list []string
	for _, p := range tlsprofile.Check(spec) {
		if m := regexp.MustCompile(`(.*) expire[sd] at`).FindStringSubmatch(p.Err.Error()); m != nil && p.Warning {
			list = append(list, m[1])
		}
	}
	return strings.Join(list, ", ")
}

func announced(p *tlsprofile.Profile) (what string) {
	for _, e := range p.Expiries() {
		if time.Now().After(e.Notice) {
			what += e.What
		}
	}
	return what
}

func TestExpiryIsAnnounced(t *testing.T) {
	const root, mid, list = "the trusted CA (CN=root)", "the trusted CA (CN=mid)", "the CRL (CN=mid)"
	lasts := func(from, to time.Duration) func(*chain) {
		return func(c *chain) { c.midCRL.tbs.ThisUpdate, c.midCRL.tbs.NextUpdate = hours(from), hours(to) }
	}
	otherCA := func(c *chain, end time.Duration) *cert {
		ca := newCert("other", nil, true)
		ca.NotAfter, c.trusted = hours(end), append(c.trusted, ca)
		return ca
	}
	for _, k := range []struct {
		name           string
		change         func(*chain)
		check, running string // the latter after a peer has connected
	}{
		{"2 hours of a day", lasts(-22, 2), "", ""},
		{"1 hour of a day", lasts(-23, 1), list, list},
		{"Vault, until its rebuild", lasts(-60, 12), "", ""},
		{"AD CS, until its weekly publication", lasts(-7*24, 12), "", ""},
		{"AD CS, until its monthly publication", lasts(-31*24, 12), "", ""},
		{"AD CS, overdue", lasts(-7*24-2, 10), list, list},
		{"24 days of a year", lasts(-341*24, 24*24), "", ""},
		{"22 days of a year", lasts(-343*24, 22*24), list, list},
		{"expired CRL", lasts(-9, -1), "", list}, // see TestCheckPredictsRefusals
		{"superseded CRL", func(c *chain) { lasts(-9, 1)(c); c.addCRL(c.mid) }, "", ""},
		{"CRL without an end", func(c *chain) { c.midCRL.tbs.NextUpdate = time.Time{} }, "", ""},
		{"intermediate", func(c *chain) { c.mid.NotAfter = hours(1) }, mid, mid},
		{"expired CAs", func(c *chain) { c.root.NotAfter, c.mid.NotAfter = hours(-1), hours(-2) }, root, mid},
		{"CA in use beside a newer one", func(c *chain) { c.root.NotAfter = hours(1); otherCA(c, 99) }, root, root},
		{"expired CA in use beside a newer one", func(c *chain) { c.root.NotAfter = hours(-1); otherCA(c, 99) }, "", root},
		{"CA that expired with its peer", func(c *chain) { c.root.NotAfter, c.leaf.NotAfter = hours(-1), hours(-1) }, root, root},
		{"CA without peers", func(c *chain) { otherCA(c, 1) }, "the trusted CA (CN=other)", ""},
		{"expired CA without peers", func(c *chain) { otherCA(c, -1) }, "", ""},
		{"public bundle", func(c *chain) {
			for range 20 {
				otherCA(c, 1)
			}
		}, "", ""},
		{"retired CA", func(c *chain) { c.addCRL(otherCA(c, 1)).tbs.NextUpdate = hours(-1); otherCA(c, 8) }, "", ""},
		{"CA renewed with its key", func(c *chain) {
			old := *c.root
			old.NotAfter, c.trusted = hours(1), []*cert{&old, c.root}
		}, "", ""},
	} {
		f := Case{change: k.change}.Write(t, true)
		if got := expiring(f.Verifier); got != k.check {
			t.Errorf("%s: Check names %q, want %q", k.name, got, k.check)
		}
		p := must(tlsprofile.New(f.Verifier, zerolog.Nop()))
		_ = f.handshake(p, true)
		appendFile(t, f.Verifier.CRLFile, []byte("\n"))
		if !must(p.Reload()) {
			t.Fatal("nothing was reloaded")
		}
		if got := announced(p); got != k.running {
			t.Errorf("%s: the profile names %q, want %q", k.name, got, k.running)
		}
		f.Verifier.AllowExpiredCRL = true
		if got := expiring(f.Verifier); strings.Contains(got, "CRL") {
			t.Errorf("%s: with allowExpiredCrl, Check names %q", k.name, got)
		}
	}
}

func TestExpiryOfOwnChainIsAnnounced(t *testing.T) {
	f := Case{change: func(c *chain) { c.mid.NotAfter = hours(1) }}.Write(t, false)
	appendFile(t, f.Verifier.CertFile, must(os.ReadFile(f.Peer)))
	if got := expiring(f.Verifier); got != "the intermediate CA (CN=mid)" {
		t.Errorf("Check names %q", got)
	}
}

func TestExpiredCAIsReportedOnceItRefusesAPeer(t *testing.T) {
	for _, others := range [][]*cert{nil, {newCert("other", nil, true)}} {
		for _, listener := range []bool{true, false} {
			f := Case{change: func(c *chain) { c.root.NotAfter, c.trusted = hours(-1), append(c.trusted, others...) }}.Write(t, false)
			p := must(tlsprofile.New(f.Verifier, zerolog.Nop()))
			before := announced(p)
			err := f.handshake(p, listener)
			invalid, _ := errors.AsType[x509.CertificateInvalidError](err)
			if after := announced(p); before != "" || invalid.Reason != x509.Expired || after != "the trusted CA (CN=root)" {
				t.Errorf("listener %v, %d other CAs: %q before, %q after the error %v", listener, len(others), before, after, err)
			}
		}
	}
}

func TestLastOfChainMayBeCrossCertificate(t *testing.T) {
	for _, k := range []struct {
		ends []time.Duration // the router's certificate was issued at -9
		want string
	}{
		{[]time.Duration{-1}, "own chain "},
		{[]time.Duration{-10}, "own cross "},
		{[]time.Duration{-10, -1}, "own chain cross "},
	} {
		spec := Case{change: func(c *chain) { c.trusted, c.crls = nil, nil }}.Write(t, false).Verifier
		for _, end := range k.ends {
			ca := newCert("ca", newCert("old", nil, true), true)
			ca.NotBefore, ca.NotAfter = hours(-99), hours(end)
			appendFile(t, spec.CertFile, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: ca.der()}))
		}
		got := ""
		for _, e := range must(tlsprofile.New(spec, zerolog.Nop())).Expiries() {
			got += e.Part + " "
		}
		if got != k.want {
			t.Errorf("%v: got %q, want %q", k.ends, got, k.want)
		}
	}
}
