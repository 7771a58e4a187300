package enroll

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strings"

	"sluice/router/control/files"
)

const (
	documentFile    = "document.json"
	maxDocumentFile = 16 << 20 // three documents with their verifiers, in base64

	// requiredFile is written after the first documentFile. Without it, a site that had lost documentFile would look like a
	// site of a mesh without a policy.
	requiredFile = "document.required"
	requiredText = "The router does not start without " + documentFile + " while this file exists.\n"
)

// Documents are the versions of the mesh's configuration that a site keeps: the newest, the one before it
// for a rollback, and the one in force. They share a file, so that each change is one atomic write.
// Methods return a changed copy.
type Documents struct {
	list     []*Document // newest first
	applied  int64       // the version that the router last had in force
	entitled bool        // the site may hold verifiers
}

type storedDocuments struct {
	versioned
	Applied   int64            `json:"applied,omitempty"`
	Documents []storedDocument `json:"documents"`
}

type storedDocument struct {
	Signed    json.RawMessage `json:"signed"`
	Verifiers []byte          `json:"verifiers,omitempty"`
}

// Newest returns the newest document, or nil if the mesh has no configuration.
func (s Documents) Newest() *Document {
	if len(s.list) == 0 {
		return nil
	}
	return s.list[0]
}

// Find returns a version, or nil if the site does not keep it.
func (s Documents) Find(version int64) *Document {
	if i := slices.IndexFunc(s.list, func(d *Document) bool { return d.Version == version }); i >= 0 {
		return s.list[i]
	}
	return nil
}

// Applied returns the version that the site's router last had in force, or 0.
func (s Documents) Applied() int64 { return s.applied }

// Candidates returns the documents that the router should try to put in force, best first.
func (s Documents) Candidates() []*Document {
	newest := s.Newest()
	applied := s.Find(s.applied)
	switch {
	case newest == nil:
		return nil
	case applied == nil || applied == newest:
		return []*Document{newest}
	case s.awaitsVerifiers(): // without its verifiers, the newest document would disconnect every user
		return []*Document{applied}
	}
	return []*Document{newest, applied}
}

func (s Documents) awaitsVerifiers() bool {
	return s.entitled && s.Newest() != nil && s.Newest().LacksVerifiers()
}

// with returns s with more documents added, and without the documents that are no longer needed.
func (s Documents) with(more ...*Document) Documents {
	all := slices.Concat(s.list, more)
	slices.SortStableFunc(all, func(a, b *Document) int { return cmp.Compare(b.number(), a.number()) })
	s.list = nil
	for _, d := range all {
		needed := d == all[0] || d.Version == all[0].Previous || d.Version == s.applied
		if !needed || s.Find(d.Version) != nil {
			continue
		}
		var verifiers []byte
		if i := slices.IndexFunc(all, func(o *Document) bool { return o.Verifiers != nil && bytes.Equal(o.UsersDigest, d.UsersDigest) }); i >= 0 && s.entitled {
			verifiers = all[i].Verifiers
		}
		s.list = append(s.list, d.withVerifiers(verifiers))
	}
	return s
}

func (s Documents) encode() []byte {
	stored := storedDocuments{versioned: versioned{formatVersion}, Applied: s.applied}
	for _, d := range s.list {
		stored.Documents = append(stored.Documents, storedDocument{d.envelope, d.Verifiers})
	}
	return encodeJSON(stored)
}

func decodeDocuments(text string, verify verifier, entitled bool) (Documents, error) {
	var stored storedDocuments
	decoder := json.NewDecoder(strings.NewReader(text))
	decoder.DisallowUnknownFields()
	if err := decoder.Decode(&stored); err != nil {
		return Documents{}, err
	}
	if _, err := decoder.Token(); err == nil || stored.Version != formatVersion || len(stored.Documents) == 0 {
		return Documents{}, fmt.Errorf("it is not a list of documents in format version %d", formatVersion)
	}
	var list []*Document
	for _, entry := range stored.Documents {
		d, err := parseDocument(entry.Signed, verify)
		if err != nil {
			return Documents{}, err
		}
		if entry.Verifiers != nil && !d.names(entry.Verifiers) {
			return Documents{}, errors.New("its users have been altered")
		}
		list = append(list, d.withVerifiers(entry.Verifiers))
	}
	return Documents{applied: stored.Applied, entitled: entitled}.with(list...), nil
}

// Documents reads and verifies the site's documents.
func (d Dir) Documents() (Documents, error) {
	if !d.Has(documentFile) {
		return Documents{}, d.checkNoDocuments()
	}
	_, l, err := d.readTrust()
	if err != nil {
		return Documents{}, err
	}
	cert, err := d.readCert(CertFile)
	if err != nil {
		return Documents{}, err
	}
	return d.readDocuments(l, l.entitles(Identity(cert)))
}

// entitles reports whether a site may hold password verifiers.
func (l *crl) entitles(name, role string) bool { return role == Interior || l.granted(name).Users }

func (d Dir) readDocuments(l *crl, entitled bool) (Documents, error) {
	text, err := files.ReadText(d.Path(documentFile), maxDocumentFile)
	if errors.Is(err, fs.ErrNotExist) && !d.Has(documentFile) {
		return Documents{entitled: entitled}, d.checkNoDocuments()
	} else if err != nil {
		return Documents{}, err
	}
	s, err := decodeDocuments(text, l.verifyStored, entitled)
	if err != nil {
		return s, d.lostDocuments(fmt.Errorf("is damaged (%w)", err), "it and "+requiredFile)
	}
	return s, nil
}

// checkNoDocuments is called when documentFile was not found. It returns an error if the site has had that file before.
func (d Dir) checkNoDocuments() error {
	if !d.Has(requiredFile) || d.Has(documentFile) { // the first document may just have arrived
		return nil
	}
	return d.lostDocuments(errors.New("is missing"), requiredFile)
}

func (d Dir) lostDocuments(how error, obstacle string) error {
	return fmt.Errorf("%s %w; copy it from another site, or delete %s to run without the mesh's addresses and policy until another site sends them", d.Path(documentFile), how, obstacle)
}

// writeDocuments writes documentFile and then requiredFile, unless s is empty. The caller holds the directory's lock.
func (d Dir) writeDocuments(s Documents) error {
	if s.Newest() == nil {
		return nil
	}
	if err := d.replaceDocuments(s.encode()); err != nil {
		return err
	}
	return d.create(requiredFile, []byte(requiredText))
}

func (d Dir) replaceDocuments(data []byte) error {
	if old, _ := files.Read(d.Path(documentFile), maxDocumentFile); bytes.Equal(old, data) {
		return nil
	}
	entries, _ := os.ReadDir(string(d))
	for _, e := range entries { // a killed writer's temporary file may hold verifiers that the site must no longer have
		if m := temporary.FindStringSubmatch(e.Name()); m != nil && m[1] == documentFile {
			_ = os.Remove(d.Path(e.Name()))
		}
	}
	return d.replace(documentFile, data)
}
