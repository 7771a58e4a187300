package enroll

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rs/zerolog"

	"sluice/router/control/enroll/internal/overlay"
)

func publishText(d Dir, text, verifiers string) *Document {
	draft := Draft{Base: must(d.Documents()).Newest().version(), Content: must(json.Marshal(text))}
	if verifiers != "" {
		draft.Verifiers = []byte(verifiers)
	}
	version := must(d.Publish(draft))
	return must(d.Documents()).Find(version)
}

func envelopeOf(d *Document) (e documentEnvelope) {
	check(json.Unmarshal(d.envelope, &e))
	return e
}

func TestDocumentsThatAreRefused(t *testing.T) {
	d := newMesh(t)
	older, held := publishText(d, "older", ""), publishText(d, "held", "")
	k := must(NewMember(d, MemberOptions{})).documents
	newer := publishText(d, "newer", "ann:x")
	e := envelopeOf(newer)
	signedBy := func(key string, kind string, payload []byte) []byte {
		a := &authority{key: must(d.readKey(key))}
		return must(json.Marshal(documentEnvelope{payload, must(a.sign(kind, payload))}))
	}
	huge := newer.documentPayload
	huge.Content = must(json.Marshal(strings.Repeat("x", maxContent)))
	for name, data := range map[string][]byte{
		"unsigned":               must(json.Marshal(documentEnvelope{Payload: e.Payload})),
		"altered":                must(json.Marshal(documentEnvelope{bytes.Replace(e.Payload, []byte("newer"), []byte("never"), 1), e.Signature})),
		"signed by a site":       signedBy(KeyFile, documentKind, e.Payload),
		"signed as another kind": signedBy(caKeyFile, "other", e.Payload),
		"of another mesh":        publishText(newMesh(t), "foreign", "").envelope,
		"oversized":              signedBy(caKeyFile, documentKind, must(json.Marshal(huge))),
		"padded":                 slices.Concat(newer.envelope, bytes.Repeat([]byte(" "), maxEnvelope)),
		"truncated":              newer.envelope[:len(newer.envelope)-1],
		"older":                  older.envelope,
	} {
		err := k.acceptDocument(overlay.Site{}, data)
		if got := k.current().Newest(); got.Version != held.Version || err == nil && name != "older" {
			t.Errorf("%s: error %v, content %s", name, err, got.Content)
		}
		if want := map[string]string{"truncated": "JSON", "padded": "the limit is"}[name]; want != "" && !strings.Contains(err.Error(), want) {
			t.Errorf("%s: another check has refused it: %v", name, err)
		}
	}
	check(k.acceptDocument(overlay.Site{Edge: true}, newer.envelope))
	if k.acceptVerifiers(overlay.Site{}, []byte("eve:x")) == nil || !k.current().awaitsVerifiers() {
		t.Error("verifiers that the CA has not signed are accepted")
	}
	check(k.acceptVerifiers(overlay.Site{}, newer.Verifiers))
	if got := k.current().Newest(); got.Version != newer.Version || got.LacksVerifiers() {
		t.Errorf("the genuine document is not accepted: %+v", got)
	}
}

func TestPublishChecksBaseAndSize(t *testing.T) {
	d := newMesh(t)
	first := publishText(d, "first", "")
	for want, draft := range map[string]Draft{
		"appeared meanwhile":       {Content: []byte("1")},
		"mesh configuration takes": {Base: first.Version, Content: bytes.Repeat([]byte("1"), maxContent+1)},
		"users take":               {Base: first.Version, Content: []byte("1"), Verifiers: make([]byte, maxVerifiers+1)},
		"paris":                    {Base: first.Version, Content: []byte("1"), Users: []string{"paris"}},
	} {
		if _, err := d.Publish(draft); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v; want %q", err, want)
		}
	}
}

func TestNextVersion(t *testing.T) {
	now := time.Date(2030, 1, 2, 3, 4, 5, 0, time.UTC)
	for last, want := range map[int64]int64{0: 20300102030405, 20300102030405: 20300102030406, 20400101000000: 20400101000001} {
		if got := nextVersion(last, now); got != want {
			t.Errorf("after %d comes %d; want %d", last, got, want)
		}
	}
}

func TestDocumentCandidates(t *testing.T) {
	doc := func(version int64, users, held bool) *Document {
		d := &Document{documentPayload: documentPayload{Version: version, Previous: version - 1}}
		if users {
			d.UsersDigest = usersDigest([]byte{byte(version)})
		}
		if held {
			d.Verifiers = []byte{byte(version)}
		}
		return d
	}
	for name, c := range map[string]struct {
		Documents
		newest *Document
		want   []int64
	}{
		"never applied":               {Documents{entitled: true}, doc(9, true, false), []int64{9}},
		"applied":                     {Documents{applied: 9}, doc(9, false, false), []int64{9}},
		"an older one is applied":     {Documents{applied: 2, entitled: true}, doc(9, true, true), []int64{9, 2}},
		"verifiers are on their way":  {Documents{applied: 2, entitled: true}, doc(9, true, false), []int64{2}},
		"verifiers are not for here":  {Documents{applied: 2}, doc(9, true, false), []int64{9, 2}},
		"verifiers are to be deleted": {Documents{applied: 2}, doc(9, true, true), []int64{9, 2}},
	} {
		s := c.with(doc(1, true, true), doc(2, true, true), doc(8, true, true), c.newest)
		var got []int64
		for _, d := range s.Candidates() {
			got = append(got, d.Version)
		}
		holds := slices.ContainsFunc(s.list, func(d *Document) bool { return d.Verifiers != nil })
		if !slices.Equal(got, c.want) || s.Find(1) != nil || s.Find(8) == nil || holds != c.entitled {
			t.Errorf("%s: candidates %v, verifiers %v; want %v", name, got, holds, c.want)
		}
	}
}

// Publish makes one atomic write. A kill leaves the old file, perhaps beside a part of the new one, or the new file.
func TestPublishAfterKill(t *testing.T) {
	d := newMesh(t)
	first := publishText(d, "first", "ann:1")
	before := must(os.ReadFile(d.Path(documentFile)))
	publishText(d, "second", "ann:2")
	after := must(os.ReadFile(d.Path(documentFile)))
	for _, written := range []int{0, len(after) / 2, len(after)} {
		leftover := d.Path("." + documentFile + ".123")
		check(os.WriteFile(d.Path(documentFile), before, fileMode))
		check(os.WriteFile(leftover, after[:written], fileMode))
		if second := publishText(d, "second", "ann:2"); second.Previous != first.Version || must(d.Documents()).Find(first.Version).LacksVerifiers() {
			t.Errorf("after %d bytes, no rollback is possible", written)
		}
		if _, err := os.Stat(leftover); err == nil {
			t.Errorf("%s is left", leftover)
		}
	}
}

func FuzzDocumentEnvelope(f *testing.F) {
	d := newMesh(f)
	genuine := publishText(d, "text", "ann:x")
	l := must(d.readCRL(must(d.readCert(CAFile))))
	f.Add(genuine.envelope)
	f.Add(must(os.ReadFile(d.Path(documentFile))))
	f.Fuzz(func(t *testing.T, data []byte) {
		stored, _ := decodeDocuments(string(data), l.verifyStored, true)
		if got, err := parseDocument(data, l.verify); err == nil {
			stored.list = append(stored.list, got)
		}
		for _, got := range stored.list {
			if !bytes.Equal(got.Content, genuine.Content) || got.Verifiers != nil && !bytes.Equal(got.Verifiers, genuine.Verifiers) {
				t.Errorf("accepted %+v", got)
			}
		}
		_, _ = decodeDocuments(string(data), func(string, []byte, []byte) error { return nil }, true)
	})
}

type refusingRouter struct {
	Configurable
	err error
}

func (r refusingRouter) ApplyDocument(Dir, *Document) error { return r.err }

// The router stops taking changes before the member's context ends.
func TestShutdownIsNoRefusal(t *testing.T) {
	for err, want := range map[error]bool{context.Canceled: false, errors.New("a conflict"): true} {
		d := newMesh(t)
		publishText(d, "first", "")
		var log bytes.Buffer
		m := newCAMember(t, d)
		m.opts.Router, m.opts.Log = refusingRouter{err: err}, zerolog.New(&log)
		m.documents.round(t.Context())
		if status, _ := m.DocumentStatus(); strings.Contains(log.String(), "cannot use") != want || (status.Failure != "") != want {
			t.Errorf("%v: status %+v, log %s", err, status, &log)
		}
	}
}
