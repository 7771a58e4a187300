package enroll

import (
	"crypto/x509"
	"fmt"
	"math/big"
	"os"
	"slices"
	"strings"
	"testing"
	"time"
)

func TestRevokes(t *testing.T) {
	retired, listener := oldCA.issue("rome", Interior, siteKey), oldCA.issue(listenerName("rome"), listenerRole, siteKey)
	for _, c := range []struct {
		name  string
		entry entry
		cert  *x509.Certificate
		want  bool
	}{
		{"retired CA, joined site", romeEntry(joined, serialA, 1), retired, false},
		{"retired CA, revoked site", romeEntry(revoked, serialA, 1), retired, true},
		{"retired CA, listener of a joined site", romeEntry(joined, serialA, 1), listener, false},
		{"retired CA, listener of a revoked site", romeEntry(revoked, serialA, 1), listener, true},
		{"revoked name, current CA", romeEntry(revoked, "", farFuture), currentCA.issue("rome", Interior, siteKey), true},
		{"revoked name, unrelated CA", romeEntry(revoked, "", farFuture), nextCA.issue("rome", Interior, siteKey), false},
	} {
		if got := rotated(listOf(c.entry)).revokes(c.cert); got != c.want {
			t.Errorf("%s: got %v, want %v", c.name, got, c.want)
		}
	}
}

func TestSupersedes(t *testing.T) {
	// The certificate was issued at some time from 5,000 to 5,999 ms.
	cert := currentCA.issue("rome", Interior, siteKey, func(c *x509.Certificate) { c.NotBefore = time.Unix(5, 0).Add(-clockSkew) })
	for _, c := range []struct {
		name  string
		entry entry
		want  bool
	}{
		{"same site", romeEntry(joined, serialA, 6000), false},
		{"unknown serial number", romeEntry(joined, "", 6000), false},
		{"later site", romeEntry(joined, serialB, 6000), true},
		{"site of the same second", romeEntry(joined, serialB, 5999), false},
		{"later revocation", romeEntry(revoked, "", 6000), true},
		{"revocation in the same second", romeEntry(revoked, "", 5999), false},
	} {
		if got := c.entry.supersedes(cert); got != c.want {
			t.Errorf("%s: got %v, want %v", c.name, got, c.want)
		}
	}
}

func TestUnlisted(t *testing.T) {
	cert := currentCA.issue("rome", Interior, siteKey)
	for _, c := range []struct {
		name string
		list *crl
		want bool
	}{
		{"listed with its serial number", listOf(romeEntry(joined, serialA, 1)), false},
		{"listed without a serial number", listOf(romeEntry(joined, "", 1)), true},
		{"listed with another role", listOf(edited(romeEntry(joined, "", 1), func(e *entry) { e.Role = Edge })), false},
		{"name revoked earlier", listOf(romeEntry(revoked, "", 1)), true},
		{"name revoked earlier, during a rotation", rotating(listOf(romeEntry(revoked, "", 1))), false},
		{"name revoked later, during a rotation", rotating(listOf(romeEntry(revoked, "", farFuture))), true},
		{"not listed", listOf(), true},
		{"not listed, during a rotation", rotating(listOf()), false},
	} {
		if got := c.list.unlisted(cert); got != c.want {
			t.Errorf("%s: got %v, want %v", c.name, got, c.want)
		}
	}
}

// An unlisted certificate that only names the CA as its issuer must not enter the registry.
func TestTakeBack_ChecksSignature(t *testing.T) {
	issuer := edited(*currentCA.cert, func(c *x509.Certificate) { c.PublicKey = otherKey.Public() })
	a := authorityOf(listOf())
	state, err := a.takeBack(testCA{&issuer, otherKey}.issue("rome", Interior, siteKey))
	wantError(t, "other signer", err, "verification failure")
	if state != "" || a.find("rome") != nil {
		t.Errorf("got state %q and record %v; want neither", state, a.find("rome"))
	}
}

func TestMerge(t *testing.T) {
	for _, c := range []struct {
		name         string
		ours, theirs *crl
		want         string // the changed entries and the displaced serial numbers
		covers       bool
	}{
		{"equal", listOf(romeEntry(joined, serialA, 1)), listOf(romeEntry(joined, serialA, 1)), "", true},
		{"new site", listOf(), listOf(romeEntry(joined, serialA, 1)), "joined a0000000000 1", false},
		{"revoked name that we have dropped", listOf(), listOf(romeEntry(revoked, "", 1)), "revoked  1", true},
		{"only the state is new", listOf(romeEntry(joined, serialA, 1)), listOf(romeEntry(revoked, serialA, 1)), "revoked a0000000000 1", false},
		{"only the serial number is new", listOf(romeEntry(joined, "", 1)), listOf(romeEntry(joined, serialA, 1)), "joined a0000000000 1", false},
		{"name revoked again", listOf(romeEntry(revoked, "", 1)), listOf(romeEntry(revoked, "", 2)), "revoked  2", false},
		{"name revoked in a legacy CRL", listOf(romeEntry(revoked, "", 1)), asLegacy(listOf(romeEntry(revoked, "", 2))), "", true},
		{"joined after the revocation", listOf(romeEntry(revoked, "", 1)), listOf(romeEntry(joined, "", 2)), "joined  2", false},
		{"joined before the revocation", listOf(romeEntry(revoked, "", 2)), listOf(romeEntry(joined, "", 1)), "", true},
		{"later site", listOf(romeEntry(joined, serialA, 1)), listOf(romeEntry(joined, serialB, 2)), "joined b0000000000 2, displaced a0000000000", false},
		{"later site, and they revoke ours", listOf(romeEntry(joined, serialA, 1)), revoking(listOf(romeEntry(joined, serialB, 2)), serialA), "joined b0000000000 2", false},
		{"earlier site", listOf(romeEntry(joined, serialB, 2)), listOf(romeEntry(joined, serialA, 1)), "joined b0000000000 2, displaced a0000000000", false},
		{"earlier site that we revoke", revoking(listOf(romeEntry(joined, serialB, 2)), serialA), listOf(romeEntry(joined, serialA, 1)), "", true},
	} {
		news, displaced := c.ours.merge(c.theirs)
		var parts []string
		for _, e := range news {
			parts = append(parts, fmt.Sprintf("%s %s %d", e.State, e.Serial, e.Since))
		}
		for _, serial := range displaced {
			parts = append(parts, "displaced "+serial)
		}
		if got, covers := strings.Join(parts, ", "), c.ours.covers(c.theirs); got != c.want || covers != c.covers {
			t.Errorf("%s: got %q, covers %v; want %q, covers %v", c.name, got, covers, c.want, c.covers)
		}
	}
}

func TestChoose(t *testing.T) {
	numbered := func(number int64, l *crl) *crl {
		l.Number = big.NewInt(number)
		return l
	}
	// The forks lack the site rome, and have a revocation that the CRL in force lacks.
	lists := map[string]*crl{
		"in force":    numbered(5, listOf(romeEntry(joined, serialA, 1))),
		"successor":   numbered(6, listOf(romeEntry(joined, serialA, 1))),
		"predecessor": numbered(4, listOf()),
		"older fork":  numbered(3, revoking(listOf(), serialB)),
		"newer fork":  numbered(7, revoking(listOf(), serialB)),
		"merged":      numbered(8, revoking(listOf(romeEntry(joined, serialA, 1)), serialB)),
	}
	for _, c := range []struct{ rival, offered, wantInForce, wantRival, wantLead string }{
		{"", "successor", "successor", "", "successor"},
		{"", "predecessor", "in force", "", "in force"},
		{"", "older fork", "in force", "older fork", "in force"},
		{"older fork", "newer fork", "in force", "newer fork", "newer fork"},
		{"newer fork", "older fork", "in force", "newer fork", "newer fork"},
		{"newer fork", "successor", "successor", "newer fork", "newer fork"},
		{"newer fork", "merged", "merged", "", "merged"},
	} {
		m := new(Member)
		m.crl, m.rival = choose(lists["in force"], lists[c.rival], lists[c.offered])
		if m.crl != lists[c.wantInForce] || m.rival != lists[c.wantRival] || m.lead() != lists[c.wantLead] {
			t.Errorf("wrong result for %+v", c)
		}
	}
}

// The registry may be older or newer than the CRL.
func TestFollowList(t *testing.T) {
	invitation := func() *record {
		return &record{Site: Site{Name: "rome", Role: Interior, State: invited}, TokenKey: []byte("token")}
	}
	permitted := edited(romeEntry(revoked, "", 1), func(e *entry) { e.Invitation = invitation().invitation() })
	withoutCertificate := romeRecord(joined, serialA)
	withoutCertificate.Certificate = nil
	for _, c := range []struct {
		name   string
		record *record
		list   *crl
		state  State
		serial string
		lost   bool // serialA is to be revoked
	}{
		{"same site", romeRecord(joined, serialA), listOf(romeEntry(joined, serialA, 1)), joined, serialA, false},
		{"CRL has an earlier site", romeRecord(joined, serialA), listOf(romeEntry(joined, serialB, 1)), joined, serialA, false},
		{"CRL has a later site", romeRecord(joined, serialA), listOf(romeEntry(joined, serialB, farFuture)), joined, serialB, true},
		{"record has no certificate to date it", withoutCertificate, listOf(romeEntry(joined, serialB, 1)), joined, serialB, true},
		{"CRL revokes the record's serial number", romeRecord(joined, serialA), revoking(listOf(romeEntry(joined, serialB, 1)), serialA), joined, serialB, true},
		{"CRL has only the revocation", romeRecord(joined, serialA), revoking(listOf(), serialA), revoked, serialA, false},
		{"CRL lacks the serial number", romeRecord(joined, serialA), listOf(romeEntry(joined, "", farFuture)), joined, serialA, false},
		{"name revoked later", romeRecord(joined, serialA), listOf(romeEntry(revoked, "", farFuture)), revoked, "", true},
		{"name revoked in a legacy CRL", romeRecord(joined, serialA), asLegacy(listOf(romeEntry(revoked, "", farFuture))), joined, serialA, false},
		{"both revoked, CRL has the name", romeRecord(revoked, serialA), revoking(listOf(romeEntry(revoked, "", 1)), serialA), revoked, serialA, false},
		{"both revoked, CRL has another site", romeRecord(revoked, serialA), revoking(listOf(romeEntry(revoked, serialB, 1)), serialA), revoked, serialB, true},
		{"only the CRL has revoked the site", romeRecord(joined, serialA), revoking(listOf(romeEntry(revoked, "", 1)), serialA), revoked, "", true},
		{"revoked site has joined again", romeRecord(revoked, serialA), revoking(listOf(romeEntry(joined, "", 1)), serialA), joined, "", true},
		{"revoked name has joined", romeRecord(revoked, ""), listOf(romeEntry(joined, "", 1)), joined, "", false},
		{"invitation before the revocation", invitation(), listOf(romeEntry(revoked, "", 1)), revoked, "", false},
		{"invitation after the revocation", invitation(), listOf(permitted), invited, "", false},
		{"invitation and a legacy revocation", invitation(), asLegacy(listOf(romeEntry(revoked, "", 1))), invited, "", false},
		{"invitation has been used", invitation(), asLegacy(listOf(romeEntry(joined, "", 1))), joined, "", false},
	} {
		a := authorityOf(c.list, c.record)
		a.followList()
		if r := a.find("rome"); r.State != c.state || r.serial() != c.serial || a.lost[serialA] != c.lost {
			t.Errorf("%s: got %s, serial %q, lost %v; want %s, %q, %v", c.name, r.State, r.serial(), a.lost[serialA], c.state, c.serial, c.lost)
		}
	}
}

func TestApply_FullRegistry(t *testing.T) {
	l, filler := listOf(), &record{Site: Site{Name: "filler", State: joined}}
	for _, c := range []struct {
		records int
		state   State
		added   bool
	}{
		{4095, revoked, true},
		{4096, revoked, false},
		{4096, joined, true},
	} {
		a := authorityOf(l, slices.Repeat([]*record{filler}, c.records)...)
		a.apply(romeEntry(c.state, "", 1))
		if added := a.find("rome") != nil; added != c.added {
			t.Errorf("%s entry after %d records: added is %v", c.state, c.records, added)
		}
	}
}

func TestEntries_TimeOfJoining(t *testing.T) {
	for _, c := range []struct {
		name    string
		earlier entry
		kept    bool
	}{
		{"same site", romeEntry(joined, serialA, 1), true},
		{"serial number was unknown", romeEntry(joined, "", 1), true},
		{"other site", romeEntry(joined, serialB, 1), false},
		{"revoked name", romeEntry(revoked, "", 1), false},
	} {
		if since := authorityOf(listOf(c.earlier), romeRecord(joined, serialA)).entries()[0].Since; (since == 1) != c.kept {
			t.Errorf("%s: Since went from 1 to %d; want kept %v", c.name, since, c.kept)
		}
	}
}

// A restored CA takes up the rotation in another site's CRL only if it has the next key.
func TestAbsorb_Rotation(t *testing.T) {
	for _, c := range []struct {
		name       string
		stored     testCA // whose key is in nextKeyFile
		own, other *x509.Certificate
		want       *x509.Certificate
	}{
		{"no rotation", nextCA, nil, nil, nil},
		{"has the next key", nextCA, nil, nextCA.cert, nextCA.cert},
		{"lacks the next key", oldCA, nil, nextCA.cert, nil},
		{"has begun another rotation", nextCA, oldCA.cert, nextCA.cert, oldCA.cert},
	} {
		a, other := authorityOf(listOf()), listOf()
		a.dir, a.next, other.next = Dir(t.TempDir()), c.own, c.other
		check(os.WriteFile(a.dir.Path(nextKeyFile), encodeKey(c.stored.key), fileMode))
		if a.absorb(other); a.next != c.want {
			t.Errorf("%s: wrong next CA", c.name)
		}
	}
}
