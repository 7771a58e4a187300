package enroll

import (
	"crypto/ecdsa"
	"crypto/x509"
	"errors"
	"io"
	"math/big"
	"net"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"sluice/router/control/enroll/internal/overlay"
)

func TestMoveIsRepeatedWhileTheCAOrTheSiteIsBusy(t *testing.T) {
	offered := must(newTestKey().Public().(*ecdsa.PublicKey).ECDH()).Bytes()
	for name, c := range map[string]struct {
		changes, attempts int // the CA changes during the first attempts
		refusal, want     error
	}{
		"one change":       {changes: 1, attempts: 2},
		"constant changes": {changes: moveAttempts, attempts: moveAttempts, want: errRegistryChanged},
		"busy site":        {attempts: moveAttempts, refusal: overlay.ErrBusy, want: overlay.ErrBusy},
		"refusing site":    {attempts: 1, refusal: overlay.ErrDenied, want: overlay.ErrDenied},
	} {
		synctest.Test(t, func(t *testing.T) {
			d, attempts := newMesh(t), 0
			certificate := addSite(d, "rome", siteKey).Raw
			answerCommands(t, d, func(q overlay.Request) []overlay.Reply {
				switch q.Kind {
				case kindOffer:
					signature := must(signWith(siteKey, kindOffer, slices.Concat(q.Body, offered)))
					return []overlay.Reply{{Site: "rome", Body: encodeJSON(offer{offered, certificate, signature})}}
				case kindStage:
					attempts++
					if attempts <= c.changes {
						invite(d, string(rune('a'+attempts)), Edge)
					}
					return []overlay.Reply{{Site: "rome", Err: c.refusal}}
				}
				return []overlay.Reply{{Site: "rome", Body: []byte("{}")}}
			})
			_, err := d.Move(t.Context(), "rome")
			synctest.Wait()
			if !errors.Is(err, c.want) || attempts != c.attempts || d.Has(caKeyFile) != (c.want != nil) {
				t.Errorf("%s: got %v after %d attempts; key kept: %v", name, err, attempts, d.Has(caKeyFile))
			}
			if c.want == nil {
				wantError(t, "repeating a finished move", d.moveOnce(t.Context(), "rome"), "")
			}
		})
	}
}

func TestExcludeNoticesThatTheCAHasMoved(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := newMesh(t)
		addSite(d, "rome", siteKey)
		addSite(d, "oslo", otherKey)
		answerCommands(t, d, func(overlay.Request) []overlay.Reply {
			return []overlay.Reply{{Site: "rome", Body: encodeJSON(status{Holder: "rome"})}}
		})
		_, err := d.Exclude(t.Context(), "oslo", false)
		wantError(t, "exclude", err, `the CA is now at site "rome"`)
	})
}

func TestRetirementCannotBeCheckedWithoutTheRouter(t *testing.T) {
	wantError(t, "not running", survey{err: ErrNotRunning}.checkRetirement("rome"), "or use --force")
	wantError(t, "another error", survey{err: io.EOF}.checkRetirement("rome"), "EOF")
}

func TestAskEndsWhenTheRouterDoesNotAnswer(t *testing.T) {
	for name, c := range map[string]struct {
		router func(d Dir, id string, stop func())
		after  time.Duration
		want   error // nil for "has not answered"
	}{
		"ignores the request": {func(Dir, string, func()) {}, pickupTimeout, ErrNotRunning},
		"stops":               {func(_ Dir, _ string, stop func()) { stop() }, time.Second, ErrNotRunning},
		"only takes it":       {func(d Dir, id string, _ func()) { check(os.Remove(d.Path(id + requestSuffix))) }, 2*pickupTimeout + askTimeout, nil},
	} {
		synctest.Test(t, func(t *testing.T) {
			d := Dir(t.TempDir())
			stop := sync.OnceFunc(d.markRunning())
			defer stop()
			time.AfterFunc(time.Second, func() { c.router(d, d.pendingRequests()[0], stop) })
			began := time.Now()
			_, err := d.Ask(t.Context(), overlay.Request{})
			if c.want == nil {
				wantError(t, name, err, "has not answered")
			} else if !errors.Is(err, c.want) {
				t.Errorf("%s: got %v", name, err)
			}
			if took := time.Since(began); took < c.after || took > c.after+2*replyPoll {
				t.Errorf("%s: took %v, want %v", name, took, c.after)
			}
		})
	}
}

func TestUnusableReplyFiles(t *testing.T) {
	path := filepath.Join(t.TempDir(), "reply")
	for _, text := range []string{"[]", "null", "[{", "[1]"} {
		check(os.WriteFile(path, []byte(text), 0o600))
		_, err := readReplies(path)
		wantError(t, text, err, "has not understood")
	}
}

func TestCRLWithAMalformedRoster(t *testing.T) {
	if _, err := parseCRL(currentCA.signCRL(big.NewInt(1), newExtension(oidRoster, []byte("{"))), currentCA.cert); !errors.Is(err, errNoSites) {
		t.Errorf("got %v", err)
	}
}

func TestOnlyJoinedSitesOfALegacyCRLHaveATime(t *testing.T) {
	sites := encodeJSON([]Site{{Name: "paris", Role: Interior, State: joined}, {Name: "rome", Role: Interior, State: revoked}})
	l := must(parseCRL(currentCA.signCRL(big.NewInt(7), newExtension(oidSites, sites)), currentCA.cert))
	wantSame(t, []stamp{l.byName["paris"].Since, l.byName["rome"].Since}, []stamp{7, 0})
}

func TestRegistryNeedsSitesWithValidSerials(t *testing.T) {
	damaged := romeRecord(joined, serialA)
	damaged.Serials = []string{"xyz"}
	for want, sites := range map[string][]*record{"": {romeRecord(joined, serialA)}, "it has no sites": nil, "entry 1 of sites": {damaged}} {
		wantError(t, want, (&registry{LifetimeSeconds: 3600, Sites: sites}).validate(), want)
	}
}

func TestRevokedEntryIgnoresLaterSettings(t *testing.T) {
	ours, theirs := romeEntry(revoked, serialA, 1), romeEntry(joined, serialA, 2)
	theirs.Address = addr("rome:1")
	if merged, loser, changed := mergeEntries(ours, theirs, false); merged.State != revoked || merged.Address.Host != "" || loser != "" || changed {
		t.Errorf("got %+v, %q, %v", merged, loser, changed)
	}
}

func TestClientIsSentToTheFirstJoinedSiteWithHosts(t *testing.T) {
	site := func(name string, state State, hosts ...string) *record {
		return &record{Site: Site{Name: name, Role: Interior, State: state}, settings: settings{grants: grants{ClientHosts: hosts}}}
	}
	a := authorityOf(listOf(), site("paris", joined), site("rome", revoked, "rome:1"), site("oslo", joined, "oslo:1", "oslo:2"))
	i := Invitation{Name: "app", Role: Client}
	_, err := a.prepare(&i)
	wantError(t, "prepare", err, "")
	wantSame(t, i.Via, addr("oslo:1"))
}

func TestAdviceForACAThatIsNotValidYet(t *testing.T) {
	leaf := currentCA.issue("rome", Interior, siteKey, func(c *x509.Certificate) { c.NotBefore = time.Unix(0, 0) })
	synctest.Test(t, func(t *testing.T) { // its clock begins in the year 2000
		wantError(t, "verify", verify(leaf, currentCA.cert, x509.ExtKeyUsageAny), "the mesh's CA is not valid now")
	})
}

func TestOnlyAFailedDialIsUnreachable(t *testing.T) {
	for err, want := range map[error]bool{&net.OpError{Op: "dial", Err: io.EOF}: true, &net.OpError{Op: "read", Err: io.EOF}: false, io.EOF: false} {
		if got := unreachable(err); got != want {
			t.Errorf("%v: got %v", err, got)
		}
	}
}

// A request file may come from a backup, or from before the clock was set back. No command waits for its reply.
func TestRequestFromAnotherTimeIsNotServed(t *testing.T) {
	m := &Member{dir: Dir(t.TempDir())}
	for id, offset := range map[string]time.Duration{"past": -time.Hour, "future": time.Hour} {
		m.serveCommand(t.Context(), id, encodeJSON(commandRequest{Created: time.Now().Add(offset)}), nil)
		if m.dir.Has(id + replySuffix) {
			t.Errorf("a request from the %s was served", id)
		}
	}
	if m.serveCommand(t.Context(), "damaged", []byte("{"), nil); !m.dir.Has("damaged" + replySuffix) {
		t.Error("a damaged request got no reply")
	}
}
