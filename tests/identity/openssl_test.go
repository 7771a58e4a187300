package identity

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/rs/zerolog"

	"sluice/router/control/tlsprofile"
	"sluice/tests/harness"
	"sluice/tests/pki"
)

// changedInOpenSSL are the cases that OpenSSL 3.0 decides one way and 3.6 the other. The router follows 3.6.
var changedInOpenSSL = []string{"root lists its own serial", "only a delta CRL"}

func TestOpenSSL_Verify(t *testing.T) {
	tool := harness.Tool(t, "openssl")
	var major, minor int
	if _, err := fmt.Sscanf(openssl(t, "", "version"), "%s %d.%d", new(string), &major, &minor); err != nil {
		t.Fatalf("the version of %s is unknown: %v", tool, err)
	}
	old := slices.Compare([]int{major, minor}, []int{3, 6}) < 0
	for _, c := range pki.Cases {
		t.Run(c.Name, func(t *testing.T) {
			for _, chainFile := range []bool{false, true} {
				f := c.Write(t, chainFile)
				for _, purpose := range []string{"sslclient", "sslserver"} {
					args := []string{"verify", "-purpose", purpose, "-trusted", f.Verifier.CACertFile, "-untrusted", f.Peer}
					if f.Verifier.CRLFile != "" {
						args = append(args, "-crl_check_all", "-CRLfile", f.Verifier.CRLFile)
					}
					out, theirs := exec.Command(tool, append(args, f.Peer)...).CombinedOutput()
					if theirs != nil && !strings.Contains(string(out), "verification failed") {
						t.Fatalf("openssl made no decision: %s", out)
					}
					accepts := theirs == nil
					if old && slices.Contains(changedInOpenSSL, c.Name) {
						accepts = c.Refusal == "" // the decision of 3.6
					}
					if ours := f.Handshake(purpose == "sslclient"); (ours == nil) != accepts {
						t.Errorf("chain file %v, %s: sluice says %v, openssl says %s", chainFile, purpose, ours, out)
					}
				}
			}
		})
	}
}

func openssl(t *testing.T, dir, command string, args ...string) string {
	t.Helper()
	cmd := exec.Command(harness.Tool(t, "openssl"), append(strings.Fields(command), args...)...)
	cmd.Dir = dir
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("openssl %s %q: %v\n%s", command, args, err, out)
	}
	return strings.TrimSuffix(string(out), "\n")
}

func newProfile(t *testing.T, spec tlsprofile.Spec) *tlsprofile.Profile {
	t.Helper()
	p, err := tlsprofile.New(spec, zerolog.Nop())
	if err != nil {
		t.Fatal(err)
	}
	return p
}

const selfSign = "req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout key -out cert.pem -utf8 -multivalue-rdn -subj"

func TestOpenSSL_Subjects(t *testing.T) {
	dir := t.TempDir()
	for _, mask := range []string{"utf8only", "default", "pkix"} { // UTF8String, T61String, BMPString
		conf := "oid_section=oids\n[oids]\ncustom=1.2.3.4\n[req]\ndistinguished_name=dn\nstring_mask=" + mask + "\n[dn]\n"
		if err := os.WriteFile(filepath.Join(dir, "conf"), []byte(conf), 0o600); err != nil {
			t.Fatal(err)
		}
		for _, subject := range []string{
			"/C=DE/O=Müller/CN=東京", "/organizationIdentifier=VATDE-1/businessCategory=x/jurisdictionC=DE/dnQualifier=q/pseudonym=p",
			"/DC=org/OU=a+CN=b+UID=c/emailAddress=a@b", `/O=#a, "b" <c>;=\+\\/CN= d `, "/CN=a\tb\x7f", "/custom=x/CN=y",
		} {
			openssl(t, dir, selfSign, subject, "-config", "conf")
			pair, err := tls.LoadX509KeyPair(dir+"/cert.pem", dir+"/key")
			if err != nil {
				t.Fatal(err)
			}
			got := newProfile(t, tlsprofile.Spec{}).Identity(tls.ConnectionState{PeerCertificates: []*x509.Certificate{pair.Leaf}})
			if want := openssl(t, dir, "x509 -in cert.pem -noout -subject -nameopt RFC2253"); "subject="+got != want {
				t.Errorf("%s: got %s, want %s", mask, got, want)
			}
		}
	}
}

func TestOpenSSL_Ciphers(t *testing.T) {
	suites := func(ciphers string) []uint16 {
		return newProfile(t, tlsprofile.Spec{Ciphers: ciphers}).Client("", false).CipherSuites
	}
	for _, ciphers := range []string{
		"ALL:!aNULL:+HIGH:-SSLv3:!IDEA-CBC-SHA", "ALL:!aNULL:!EXPORT56:RC4+RSA:+HIGH:+MEDIUM:+LOW:+SSLv2:+EXP:!RC4", "TLSv1.2+FIPS:!kRSA",
		"DEFAULT@SECLEVEL=1:!kRSA", "EECDH+AESGCM:EDH+AESGCM:NOSUCH", "ALL:!SHA1:!SHA256:!SHA384", "ALL!TLSv1!aECDSA", "ALL:!COMPLEMENTOFDEFAULT",
	} {
		theirs, ours := openssl(t, "", "ciphers -V", ciphers), suites(ciphers)
		for _, s := range suites("ALL:RC4:3DES") {
			if want := strings.Contains(theirs, fmt.Sprintf("0x%02X,0x%02X", s>>8, s&0xff)); slices.Contains(ours, s) != want {
				t.Errorf("%s: %s enabled: want %v", ciphers, tls.CipherSuiteName(s), want)
			}
		}
	}
}

// The error names the format, and its command yields a file that works.
func TestOpenSSL_Formats(t *testing.T) {
	dir := t.TempDir()
	openssl(t, dir, selfSign, "/CN=a")
	for _, test := range [][2]string{
		{"PKCS#12", "pkcs12 -export -in cert.pem -inkey key -passout pass:"},
		{"DER certificate", "x509 -in cert.pem -outform DER"},
		{"DER private key", "pkey -in key -outform DER"},
		{"PKCS#7", "crl2pkcs7 -nocrl -certfile cert.pem"},
		{"PKCS#7", "crl2pkcs7 -nocrl -certfile cert.pem -outform DER"},
	} {
		format := test[0]
		check := func(name string) []*tlsprofile.SpecError {
			if strings.HasSuffix(format, "key") {
				return tlsprofile.Check(tlsprofile.Spec{CertFile: dir + "/cert.pem", PrivateKeyFile: dir + name})
			}
			return tlsprofile.Check(tlsprofile.Spec{CACertFile: dir + name, CertFile: dir + name, PrivateKeyFile: dir + "/key"})
		}
		openssl(t, dir, test[1], "-out", "FILE")
		problems := fmt.Sprint(check("/FILE"))
		if !strings.Contains(problems, format) {
			t.Fatalf("%s: %s", format, problems)
		}
		command := strings.TrimPrefix(strings.Split(problems, `"`)[1], "openssl ")
		openssl(t, dir, strings.Replace(command, "pkcs12", "pkcs12 -passin pass:", 1))
		if problems := check("/NEW.pem"); problems != nil {
			t.Errorf("converted %s: %v", format, problems)
		}
	}
}
