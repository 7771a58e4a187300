package enroll

import (
	"bytes"
	"context"
	"crypto"
	"crypto/ecdsa"
	"crypto/x509"
	"encoding/json"
	"errors"
	"os"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"sluice/router/control/enroll/internal/overlay"
	"sluice/router/control/files"
)

func wantSame[T any](t *testing.T, got, want T) {
	t.Helper()
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

// answerCommands plays the router of d until the test ends, so that a test can choose the other sites' replies.
func answerCommands(t *testing.T, d Dir, answer func(overlay.Request) []overlay.Reply) {
	unlock, done := d.markRunning(), make(chan struct{})
	t.Cleanup(func() { <-done })
	go func() {
		defer close(done)
		defer unlock()
		for sleep(t.Context(), requestPoll) {
			for _, id := range d.pendingRequests() {
				var c commandRequest
				check(json.Unmarshal(must(os.ReadFile(d.Path(id+requestSuffix))), &c))
				check(os.Remove(d.Path(id + requestSuffix)))
				check(files.Create(d.Path(id+replySuffix), encodeJSON(answer(c.Request)), fileMode))
			}
		}
	}()
}

// addSite lets an interior site with an address join, and returns its certificate.
func addSite(d Dir, name string, key crypto.Signer) *x509.Certificate {
	der := must(submit(d, invite(d, name, Interior), key))
	check(d.Update(name, Update{Address: new(addr(name + ":1"))}))
	return must(x509.ParseCertificate(der))
}

// The sites that relay a move must not be able to substitute a key of their own for the offered one.
func TestMoveChecksTheOffer(t *testing.T) {
	const refused = `the CA has not moved: the answer is not signed with the key of site "rome"`
	offered, substitute := must(newTestKey().Public().(*ecdsa.PublicKey).ECDH()).Bytes(), must(newTestKey().Public().(*ecdsa.PublicKey).ECDH()).Bytes()
	for name, c := range map[string]struct {
		certificate string // of this site
		signer      crypto.Signer
		kind        string
		replayed    bool
		key         []byte
		want        string
	}{
		"genuine":                       {"rome", siteKey, kindOffer, false, offered, ""},
		"another site's valid offer":    {"oslo", otherKey, kindOffer, false, offered, refused},
		"signed by another site":        {"rome", otherKey, kindOffer, false, offered, refused},
		"signed for another purpose":    {"rome", siteKey, kindStage, false, offered, refused},
		"signed for an earlier request": {"rome", siteKey, kindOffer, true, offered, refused},
		"key replaced after signing":    {"rome", siteKey, kindOffer, false, substitute, refused},
		"no certificate":                {"", siteKey, kindOffer, false, offered, refused},
	} {
		synctest.Test(t, func(t *testing.T) {
			d, staged := newMesh(t), false
			certificates := map[string][]byte{"rome": addSite(d, "rome", siteKey).Raw, "oslo": addSite(d, "oslo", otherKey).Raw}
			answerCommands(t, d, func(q overlay.Request) []overlay.Reply {
				staged = staged || q.Kind == kindStage
				if q.Kind != kindOffer {
					return []overlay.Reply{{Site: "rome", Body: []byte("{}")}}
				}
				if c.replayed {
					q.Body = []byte("an earlier nonce")
				}
				signature := must(signWith(c.signer, c.kind, slices.Concat(q.Body, offered)))
				return []overlay.Reply{{Site: "rome", Body: encodeJSON(offer{c.key, certificates[c.certificate], signature})}}
			})
			confirmed, err := d.Move(t.Context(), "rome")
			synctest.Wait()
			wantError(t, name, err, c.want)
			if moved := c.want == ""; staged != moved || d.Has(caKeyFile) == moved || confirmed {
				t.Errorf("%s: files sent %v, key kept %v, confirmed %v", name, staged, d.Has(caKeyFile), confirmed)
			}
		})
	}
}

func TestCommandsReportUnevenSites(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := newMesh(t)
		for _, name := range []string{"current", "behind", "legacy", "silent", "gone"} {
			addSite(d, name, siteKey)
		}
		answerCommands(t, d, func(q overlay.Request) []overlay.Reply {
			var asked surveyRequest
			check(json.Unmarshal(q.Body, &asked))
			return []overlay.Reply{
				{Site: "current", Body: encodeJSON(status{Number: asked.Number, Holder: "paris", HasNext: asked.WaitForNext})},
				{Site: "behind", Body: encodeJSON(status{Number: asked.Number - 1, Holder: "paris"})},
				{Site: "legacy", Err: overlay.ErrTooOld}, {Site: "silent", Err: overlay.ErrNoAnswer}, {Site: "gone", Err: errors.New("broken")},
			}
		})
		wantSame(t, must(d.Exclude(t.Context(), "gone", false)), Revocation{Announced: true, Unconfirmed: []string{"behind", "legacy", "silent"}})
		wantSame(t, must(d.Await(t.Context(), 1)), []SiteAnswer{
			{Site: "current", Reach: Answered}, {Site: "behind", Reach: Answered}, {Site: "legacy", Reach: TooOld}, {Site: "silent", Reach: Offline},
			{Site: "gone", Reach: Failed, DocumentStatus: DocumentStatus{Failure: "broken"}},
		})
		invite(d, "gone", Interior)
		want := Rotation{Sites: []string{"behind", "legacy", "silent"}, Invitations: []string{"gone"}}
		wantSame(t, must(d.StartRotation(t.Context())), want)
		bundle := must(os.ReadFile(d.Path(CAFile)))
		wantSame(t, must(d.StartRotation(t.Context())), want)
		exported, _, err := d.ExportCA()
		check(err)
		wantSame(t, string(exported), string(bundle))
		wantSame(t, []int{len(d.readBlocks(CAFile)), len(d.readBlocks(CRLFile))}, []int{2, 2})
		_, err = d.FinishRotation(t.Context(), false)
		wantError(t, "finish", err, "a way to the CA's router: behind, legacy, silent; wait for them")
		wantSame(t, must(d.FinishRotation(t.Context(), true)), want)
		if sites := must(d.Sites()); !slices.Contains(sites, Site{Name: "gone", Role: Interior, State: revoked, Address: addr("gone:1")}) {
			t.Errorf("the void invitation has not left its name revoked: %v", sites)
		}
	})
}

func TestAskFailures(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := newMesh(t)
		answerCommands(t, d, func(overlay.Request) []overlay.Reply { return nil })
		_, err := d.Ask(t.Context(), overlay.Request{})
		wantError(t, "empty reply", err, "has not understood the request")
		_, err = d.Ask(t.Context(), overlay.Request{Body: make([]byte, overlay.MaxSize), Secret: []byte{1}})
		wantError(t, "large request", err, "exceeds the limit")
		wantSame(t, []bool{mayBeLocked(d.Path(runningFile)), mayBeLocked(d.Path(CAFile)), mayBeLocked(d.Path("missing"))}, []bool{true, false, false})
	})
}

// A choosyRouter refuses documents with the content "bad".
type choosyRouter struct{ Configurable }

func (choosyRouter) StaleAddresses() []string { return []string{"q"} }

func (choosyRouter) ApplyDocument(_ Dir, d *Document) error {
	if bytes.Contains(d.Content, []byte("bad")) {
		return errors.New("a conflict")
	}
	return nil
}

func TestDocumentStatusFollowsTheRouter(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := newMesh(t)
		m := newCAMember(t, d)
		m.opts.Router = choosyRouter{}
		k := m.documents
		status := func(version int64, reattach bool) (a SiteAnswer) {
			check(json.Unmarshal(must(k.serveStatus(context.Background(), overlay.Request{Body: encodeJSON(statusRequest{version, reattach})})), &a))
			return a
		}
		good := publishText(d, "good", "").Version
		wantSame(t, k.round(t.Context()), true)
		wantSame(t, status(good, true), SiteAnswer{DocumentStatus: DocumentStatus{Version: good, Newest: good}, Reattach: []string{"q"}})
		wantSame(t, must(d.Documents()).Applied(), good)

		bad, began := publishText(d, "bad", "ann:x").Version, time.Now()
		for range 2 {
			wantSame(t, k.round(t.Context()), false)
			time.Sleep(time.Second)
		}
		got, _ := m.DocumentStatus()
		wantSame(t, got, DocumentStatus{Version: good, Newest: bad, Failure: "a conflict", Since: began})
		wantSame(t, status(bad, false).Reattach, nil)
		number, verifiers := k.offerVerifiers()
		wantSame(t, []any{number, string(verifiers)}, []any{uint64(bad), "ann:x"})
		wantSame(t, len(k.wake), 0)
		m.RetryDocument()
		wantSame(t, len(k.wake), 1)

		// A document whose verifiers are still on their way is no problem at first, and the previous one stays in force.
		waiting := publishText(d, "good", "bob:x")
		check(os.Remove(d.Path(documentFile)))
		check(k.acceptDocument(overlay.Site{}, waiting.envelope))
		k.round(t.Context())
		got, _ = m.DocumentStatus()
		wantSame(t, got, DocumentStatus{Version: good, Newest: waiting.Version, Failure: errNoVerifiers.Error(), Since: time.Now().Add(5 * time.Second)})
		check(k.acceptVerifiers(overlay.Site{}, []byte("bob:x")))
		k.round(t.Context())
		wantSame(t, status(waiting.Version, false).DocumentStatus, DocumentStatus{Version: waiting.Version, Newest: waiting.Version})
	})
}
