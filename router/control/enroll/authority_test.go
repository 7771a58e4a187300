package enroll

import (
	"bytes"
	"crypto"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func must[T any](v T, err error) T {
	check(err)
	return v
}

func check(err error) {
	if err != nil {
		panic(err)
	}
}

func initParis(d Dir) error {
	return d.Init("paris", Address{Host: "paris", Port: "1"}, time.Hour, []byte("conf"))
}

func newMesh(t testing.TB) Dir {
	d := Dir(filepath.Join(t.TempDir(), "mesh"))
	check(initParis(d))
	return d
}

// submit asks to join, or to renew if the token has only a name.
func submit(d Dir, t Token, key crypto.Signer) (der []byte, err error) {
	q := &request{CSR: must(newCSR(key, t.Name, Address{}))}
	if q.csr, _, _ = parseCSR(q.CSR); t.Role != "" {
		q.Proof = proof(t.key(), q.CSR)
	}
	err = d.withAuthority(func(a *authority) (err error) {
		der, _, err = a.enroll(q)
		return err
	})
	return der, err
}

func TestSiteStates(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := newMesh(t)
		key, thief, renewal := must(d.ensureKey("a")), must(d.ensureKey("b")), Token{Name: "rome"}
		invite := func() Token { return must(d.Invite("rome", Edge, Address{}, time.Now().Add(time.Minute))) }
		expect := func(token Token, key crypto.Signer, want error, state State) []byte {
			t.Helper()
			der, err := submit(d, token, key)
			if got := must(d.Sites())[1].State; !errors.Is(err, want) || got != state {
				t.Fatalf("%v, %s; want %v, %s", err, got, want, state)
			}
			return der
		}
		old := invite()
		time.Sleep(61 * time.Second)
		expect(old, key, errExpiredToken, expired)
		token := invite()
		promoted, renamed := token, token
		promoted.Role, renamed.Name = Interior, "paris"
		for _, bad := range []Token{old, promoted, renamed} {
			expect(bad, key, errUnknownToken, invited)
		}
		expect(renewal, key, errUnknownSite, invited)
		first := expect(token, key, nil, joined)
		expect(token, thief, errUsedToken, joined)
		expect(renewal, thief, errUnknownSite, joined)
		time.Sleep(2 * time.Minute)
		if !bytes.Equal(first, expect(token, key, nil, joined)) || !bytes.Equal(first, expect(renewal, key, nil, joined)) {
			t.Error("a repeated request got another certificate")
		}
		time.Sleep(2 * time.Hour)
		if bytes.Equal(first, expect(renewal, key, nil, joined)) {
			t.Error("an expired certificate was not renewed")
		}
		backup := must(os.ReadFile(d.Path(registryFile)))
		check(d.Revoke("rome"))
		expect(token, key, errRevoked, revoked)
		check(d.replace(registryFile, backup))
		expect(renewal, key, errRevoked, revoked)
		expect(invite(), thief, nil, joined)
		expect(renewal, key, errUnknownSite, joined)
	})
}

func TestInitResumesAndNeverOverwrites(t *testing.T) {
	order := []string{versionFile, caKeyFile, CAFile, KeyFile, registryFile, CRLFile, CertFile, ConfigFile}
	d := newMesh(t)
	for i, name := range order {
		for _, name := range order[i:] {
			check(os.Remove(d.Path(name)))
		}
		check(initParis(d))
		ca, _, err := d.readTrust()
		check(err)
		must(parseIssued(must(d.Certificate()).Raw, ca, must(d.readKey(KeyFile)), "paris", Interior))
		if mode := must(os.Stat(d.Path(name))).Mode(); mode != 0o600 {
			t.Errorf("%s has mode %v", name, mode)
		}
		other := Dir(t.TempDir())
		check(os.WriteFile(other.Path(name), []byte("mine"), 0o600))
		if initParis(other) == nil || string(must(os.ReadFile(other.Path(name)))) != "mine" || len(must(os.ReadDir(string(other)))) != 1 {
			t.Errorf("init did not stop at an existing %s", name)
		}
	}
	if initParis(d) == nil {
		t.Error("a second init succeeded")
	}
}

func TestDamagedFiles(t *testing.T) {
	d := newMesh(t)
	for _, c := range []struct{ file, old, new, want string }{
		{versionFile, "1", "2", "format version 2"},
		{registryFile, `"version": 1`, `"version": 2`, "format version 2"},
		{registryFile, `"sites": [`, `"sites": [null,`, "entry 1"},
		{registryFile, `"sites"`, `sites`, "line 4"},
		{registryFile, `"state"`, `"status"`, "unknown field"},
		{CRLFile, "", string(must(os.ReadFile(newMesh(t).Path(CRLFile)))), "not signed by the mesh's CA"},
	} {
		good := must(os.ReadFile(d.Path(c.file)))
		check(os.WriteFile(d.Path(c.file), bytes.Replace(good, []byte(c.old), []byte(c.new), 1), 0o600))
		if _, err := d.Sites(); err == nil || !strings.Contains(err.Error(), c.want) || !strings.Contains(err.Error(), c.file) {
			t.Errorf("%s: %v; want %q", c.file, err, c.want)
		}
		check(os.WriteFile(d.Path(c.file), good, 0o600))
	}
}
