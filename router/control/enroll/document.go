package enroll

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"time"

	"sluice/router/control/internal/meshdir"
)

const (
	documentKind = "document" // the kind in a document's signature, and its item name in the overlay
	usersKind    = "users"    // the item name of the password verifiers

	maxContent   = 1 << 20
	maxVerifiers = meshdir.MaxVerifiers
	maxEnvelope  = 3 << 20 // the content and the names of its users, in base64

	versionLayout = "20060102150405"
	maxVersion    = 1e14 // the year 10000
	revisionBits  = 16   // see Document.number
)

// A Document is a version of the mesh's configuration, signed by the CA. It is immutable.
type Document struct {
	documentPayload
	// Verifiers is the users file (the password verifiers) that UsersDigest identifies, or nil if the site does not have it.
	Verifiers []byte

	envelope []byte // the signed form, as it is sent and stored
}

// documentPayload is the part of a Document that the signature covers.
type documentPayload struct {
	// Version is the UTC time of publication as YYYYMMDDhhmmss, or the previous version plus one if that is greater. A CA
	// that was restored from a backup therefore does not repeat a version, even while it is cut off from the other sites.
	Version     int64           `json:"version"`
	Revision    uint16          `json:"revision,omitempty"` // how often it was signed again with a new key
	Previous    int64           `json:"previous,omitempty"` // the version that it replaced
	Rollback    bool            `json:"rollback,omitempty"` // it restores the content of the version before Previous
	Content     json.RawMessage `json:"content"`            // see config.Mesh
	Users       []string        `json:"users,omitempty"`    // the user names, which no site or client may take
	UsersDigest []byte          `json:"usersDigest,omitempty"`
	// Checked says that the routers that previewed the document refuse unsafe access rules. It is false in a stored document
	// that a site of 0.8 or earlier has previewed. A site must start with such a document whatever its rules are.
	Checked bool `json:"checked,omitempty"`
}

type documentEnvelope struct {
	Payload   []byte `json:"payload"`
	Signature []byte `json:"signature"`
}

// A verifier is trust.verify or trust.verifyStored.
type verifier func(kind string, payload, signature []byte) error

func parseDocument(data []byte, verify verifier) (*Document, error) {
	var e documentEnvelope
	if len(data) > maxEnvelope {
		return nil, fmt.Errorf("it has %d bytes, and the limit is %d", len(data), maxEnvelope)
	}
	if err := json.Unmarshal(data, &e); err != nil {
		return nil, err
	}
	if err := verify(documentKind, e.Payload, e.Signature); err != nil {
		return nil, err
	}
	d := new(Document)
	if err := json.Unmarshal(e.Payload, &d.documentPayload); err != nil {
		return nil, err
	}
	if d.Version <= 0 || d.Version >= maxVersion || d.Previous >= d.Version {
		return nil, errors.New("its version is not valid")
	}
	d.envelope, _ = json.Marshal(e) // drops any fields that a relay has added
	return d, checkDocumentSize(d.Content, nil)
}

func checkDocumentSize(content, verifiers []byte) error {
	switch {
	case len(content) > maxContent:
		return fmt.Errorf("the mesh configuration takes %d KiB, and the limit is %d KiB; use patterns, or move sections to the sites' own files", len(content)>>10, maxContent>>10)
	case len(verifiers) > maxVerifiers:
		return fmt.Errorf("the users take %d KiB, and the limit is %d KiB; use an oauthProvider for so many", len(verifiers)>>10, maxVerifiers>>10)
	}
	return nil
}

func (a *authority) signDocument(p documentPayload, verifiers []byte) (*Document, error) {
	payload, err := json.Marshal(p)
	if err != nil {
		return nil, err
	}
	signature, err := a.sign(documentKind, payload)
	if err != nil {
		return nil, err
	}
	envelope, _ := json.Marshal(documentEnvelope{payload, signature})
	d, err := parseDocument(envelope, a.crl.verify)
	if err != nil {
		return nil, err
	}
	return d.withVerifiers(verifiers), nil
}

func nextVersion(last int64, now time.Time) int64 {
	stamp, _ := strconv.ParseInt(now.UTC().Format(versionLayout), 10, 64)
	return max(last+1, stamp)
}

// version returns d.Version, or 0 if d is nil.
func (d *Document) version() int64 {
	if d == nil {
		return 0
	}
	return d.Version
}

// number orders documents for the overlay.
func (d *Document) number() uint64 { return uint64(d.Version)<<revisionBits | uint64(d.Revision) }

// LacksVerifiers reports whether the document has users, but this site does not have their verifiers.
func (d *Document) LacksVerifiers() bool { return d.UsersDigest != nil && d.Verifiers == nil }

func usersDigest(verifiers []byte) []byte {
	if len(verifiers) == 0 {
		return nil
	}
	sum := sha256.Sum256(verifiers)
	return sum[:]
}

// names reports whether verifiers match the document's UsersDigest.
func (d *Document) names(verifiers []byte) bool {
	return bytes.Equal(d.UsersDigest, usersDigest(verifiers))
}

func (d *Document) withVerifiers(verifiers []byte) *Document {
	c := *d
	c.Verifiers = verifiers
	return &c
}
