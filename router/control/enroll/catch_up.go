package enroll

import (
	"errors"
	"slices"
	"time"

	"sluice/router/control/enroll/internal/overlay"
)

// contactTimeout is how long a site that may have missed a change expects to hear from an interior site. After that, it
// counts as offline, and its own configuration is the best there is.
const contactTimeout = 30 * time.Second

// ErrOldAccess is wrapped by an error of Configurable.ApplyDocument if not even the document's policy and users are in force.
var ErrOldAccess = errors.New("the site refuses the mesh's clients until that is corrected")

// Versions say how up to date a site is.
type Versions struct {
	// Document is the version of the newest configuration that the site's router has put in force, or has tried and refused.
	Document uint64
	// CRL is the number of the CRL whose revocations the router has enforced.
	CRL uint64
}

// Min returns the older version of each kind.
func (v Versions) Min(other Versions) Versions {
	return Versions{min(v.Document, other.Document), min(v.CRL, other.CRL)}
}

// Versions returns the site's own versions.
func (m *Member) Versions() Versions {
	k := m.documents
	k.mu.Lock()
	defer k.mu.Unlock()
	return Versions{uint64(k.settled), m.enforced.Load()}
}

// Behind reports whether a neighbour has a newer configuration or CRL, which the overlay has yet to bring here. A version
// that has been fetched from that neighbour and was not accepted does not count: it is either no version of this mesh's CA,
// or a forked CRL, whose revocations are in force.
func (m *Member) Behind(site string, theirs Versions) bool {
	own := m.Versions()
	return (own.CRL < theirs.CRL && m.node.Rejected(site, crlKind) < theirs.CRL) ||
		(own.Document < theirs.Document && m.node.Rejected(site, documentKind)>>revisionBits < theirs.Document)
}

// HasReceived reports whether a neighbour has announced over the overlay that it has these versions, or newer ones.
func (m *Member) HasReceived(site string, v Versions) bool {
	return m.node.Has(site, crlKind, v.CRL) && m.node.Has(site, documentKind, v.Document<<revisionBits) && m.node.Has(site, usersKind, v.Document)
}

// ExpectContact is called when the site may have missed changes, and an interior site is likely to send them.
func (m *Member) ExpectContact() { m.contactBy.Store(new(time.Now().Add(contactTimeout))) }

// CatchingUp reports whether the policy and the users in force are likely to be replaced by newer ones soon. A login that
// they refuse may then succeed a moment later.
func (m *Member) CatchingUp() bool {
	k := m.documents
	k.mu.Lock()
	newest := k.docs.Newest()
	pending := newest != nil && (newest.Version > k.settled || !k.complete)
	k.mu.Unlock()
	if pending || m.node.Lacks(documentKind) {
		return true
	}
	inTouch := slices.ContainsFunc(m.node.Neighbours(), func(n overlay.Site) bool { return !n.Edge })
	return !inTouch && m.lead().holder != m.name() && time.Now().Before(*m.contactBy.Load())
}

// HasOldAccess reports whether the router has refused the policy or the users of the newest configuration.
func (m *Member) HasOldAccess() bool { return m.documents.oldAccess.Load() }
