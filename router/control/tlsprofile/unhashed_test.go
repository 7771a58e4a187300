package tlsprofile

import (
	"bytes"
	"encoding/pem"
	"strings"
	"testing"

	"github.com/rs/zerolog"
)

// A certificate or CRL without a hashed name is reported in any format, at start-up and once when
// it appears later. It changes nothing that is in force.
func TestUnhashedFiles(t *testing.T) {
	a, b := newAuthority(t, "a"), newAuthority(t, "b")
	a.revoke(t, "old.crl")
	a.revoke(t, "new.crl", b.cert)
	der := func(text string) string {
		block, _ := pem.Decode([]byte(text))
		return string(block.Bytes)
	}
	usedCA, usedCRL, ca, crl := a.read(t, "ca.pem"), a.read(t, "old.crl"), b.read(t, "ca.pem"), a.read(t, "new.crl")
	for _, c := range []struct{ name, content, warns string }{
		{"pem.crl", crl, "crlFile"},
		{"der.crl", der(crl), "crlFile"},
		{"list.der", der(crl), "crlFile"},
		{"latest", crl, "crlFile"},
		{"b.pem", ca, "caCertFile"},
		{"B.CER", der(ca), "caCertFile"},
		{"b.txt", strings.ReplaceAll(ca, "CERTIFICATE", "TRUSTED CERTIFICATE"), "caCertFile"},
		{"cut.crl", crl[:100], "caCertFile crlFile"},
		{"copy.crl", der(usedCRL), ""},
		{"copy.cer", der(usedCA), ""},
		{"README", "Run openssl rehash here.", ""},
		{"Thumbs.db", "\x00\xff", ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			dir := &authority{dir: t.TempDir()}
			dir.write(t, "0123abcd.0", usedCA)
			dir.write(t, "0123abcd.r0", usedCRL)
			spec, log := Spec{CACertFile: dir.dir, CRLFile: dir.dir}, new(bytes.Buffer)
			p, err := New(spec, zerolog.New(log))
			if err != nil {
				t.Fatal(err)
			}
			dir.write(t, c.name, c.content)
			var warns []string
			for _, problem := range Check(spec) {
				warns = append(warns, problem.Attribute)
			}
			if got := strings.Join(warns, " "); got != c.warns {
				t.Errorf("warnings for %q, want %q", got, c.warns)
			}
			for range 2 {
				if changed, err := p.Reload(); changed || err != nil {
					t.Errorf("changed: %v, %v", changed, err)
				}
			}
			if n := strings.Count(log.String(), c.name+" has no hashed name"); n != len(strings.Fields(c.warns)) {
				t.Errorf("log:\n%s", log)
			}
		})
	}
}
