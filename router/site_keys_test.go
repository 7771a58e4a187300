package router

import (
	"fmt"
	"testing"
	"time"

	"sluice/router/control/config"
	"sluice/router/control/enroll"
)

// firstSite starts the only site of a new mesh.
func firstSite(t *testing.T) *Router {
	t.Helper()
	dir := enroll.Dir(t.TempDir() + "/mesh")
	text := fmt.Sprintf("router: {id: paris, mode: interior}\nsslProfile: [{name: m, meshDir: %q}]\n", dir)
	if err := dir.Init("paris", enroll.Address{Host: "paris", Port: "1"}, time.Hour, []byte(text)); err != nil {
		t.Fatal(err)
	}
	c, problems := config.LoadText("site.yaml", text, config.Options{Elsewhere: true})
	if c == nil {
		t.Fatal(problems)
	}
	r, err := Start(Options{Config: c})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = r.Close() })
	return r
}

func TestForgedAttestationFails(t *testing.T) {
	site, stranger, statement := firstSite(t).server, firstSite(t).server, []byte("statement")
	cert, signature, err := site.SignAsSite(statement)
	if err != nil {
		t.Fatal(err)
	}
	otherCert, otherSignature, err := stranger.SignAsSite(statement)
	if err != nil {
		t.Fatal(err)
	}
	if err := site.VerifySite(statement, cert, signature); err != nil {
		t.Errorf("genuine: %v", err)
	}
	for name, c := range map[string][3][]byte{
		"another mesh":      {statement, otherCert, otherSignature},
		"another key":       {statement, cert, otherSignature},
		"another statement": {[]byte("replayed"), cert, signature},
		"no signature":      {statement, cert, nil},
		"no certificate":    {statement, nil, signature},
	} {
		if site.VerifySite(c[0], c[1], c[2]) == nil {
			t.Errorf("%s: accepted", name)
		}
	}
}
