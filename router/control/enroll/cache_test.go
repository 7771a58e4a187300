package enroll

import (
	"crypto"
	"errors"
	"fmt"
	"os"
	"testing"
	"testing/synctest"
	"time"
)

func newCAMember(t *testing.T, d Dir) *Member {
	m := must(NewMember(d, MemberOptions{OnCRL: func() {}}))
	t.Cleanup(func() { m.cache.Load().close() })
	return m
}

// ask is submit for a running router.
func ask(m *Member, t Token, key crypto.Signer, at Address) error {
	q := &request{CSR: must(newCSR(key, t.Name, at))}
	if q.csr, q.address, _ = parseCSR(q.CSR); t.Role != "" {
		q.Proof = proof(t.key(), q.CSR)
	}
	_, err := m.sign(q, "test")
	return err
}

func TestOnlyANewCertificateReadsTheRegistry(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := newMesh(t)
		m, key, thief := newCAMember(t, d), must(d.ensureKey("a")), must(d.ensureKey("b"))
		invite := func(name string, valid time.Duration) Token {
			return must(d.Invite(name, Interior, Address{}, time.Now().Add(valid)))
		}
		used, gone, late, open := invite("rome", time.Hour), invite("oslo", time.Hour), invite("bern", -time.Second), invite("riga", time.Hour)
		check(errors.Join(ask(m, used, key, Address{}), ask(m, gone, key, Address{}), d.Revoke("oslo")))
		forged := open
		forged.secret[0]++
		cache := m.cached()
		// With the lock taken, a request that reads the directory would never return.
		unlock := must(d.claim())
		defer unlock()
		for name, c := range map[string]struct {
			token Token
			key   crypto.Signer
			want  error
		}{
			"unknown name":           {Token{Name: "nobody"}, thief, errUnknownSite},
			"renewal with wrong key": {Token{Name: "rome"}, thief, errUnknownSite},
			"wrong token":            {forged, thief, errUnknownToken},
			"used token":             {used, thief, errUsedToken},
			"expired token":          {late, thief, errExpiredToken},
			"revoked site":           {Token{Name: "oslo"}, key, errRevoked},
			"replayed join":          {used, key, nil},
			"replayed renewal":       {Token{Name: "rome"}, key, nil},
		} {
			if err := ask(m, c.token, c.key, Address{}); !errors.Is(err, c.want) {
				t.Errorf("%s: %v; want %v", name, err, c.want)
			}
		}
		if _, refused := errors.AsType[refusal](ask(m, open, key, Address{Host: "paris", Port: "1"})); !refused {
			t.Error("a site got the address of another")
		}
		if m.cached() != cache {
			t.Error("the cache was replaced")
		}
	})
}

// Versions of the registry have the same size here, and the same time as on a file system with a coarse clock.
func TestCacheSeesEveryCommandAtOnce(t *testing.T) {
	d := newMesh(t)
	m, key, expires := newCAMember(t, d), must(d.ensureKey("a")), time.Now().Add(time.Hour)
	invite := func(name string) Token {
		token := must(d.Invite(name, Edge, Address{}, expires))
		check(os.Chtimes(d.Path(registryFile), expires, expires))
		return token
	}
	for i := range 3 {
		name := fmt.Sprint("site", i)
		void := invite(name)
		m.cached()
		invite(name)
		token := invite(name)
		if err := ask(m, void, key, Address{}); !errors.Is(err, errUnknownToken) {
			t.Errorf("a replaced token: %v", err)
		}
		check(errors.Join(ask(m, token, key, Address{}), ask(m, token, key, Address{}), d.Revoke(name)))
		if err := ask(m, token, key, Address{}); !errors.Is(err, errRevoked) {
			t.Errorf("a revoked site: %v", err)
		}
	}
}

func TestDamagedRegistryIsNotReadForEachRequest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := newMesh(t)
		m, good := newCAMember(t, d), must(os.ReadFile(d.Path(registryFile)))
		check(d.replace(registryFile, good[1:]))
		first := m.cached()
		if first.err == nil || m.cached() != first {
			t.Errorf("the error %v was not cached", first.err)
		}
		if time.Sleep(failureLifetime); m.cached() == first {
			t.Error("the error was cached for ever")
		}
		check(d.replace(registryFile, good))
		check(m.cached().err)
	})
}
