package enroll

import (
	"cmp"
	"encoding/json"
	"fmt"
	"time"
)

// A Draft is the content of a new version of the mesh's configuration, before it is published.
type Draft struct {
	Base      int64 // the version that it replaces; 0 for the first
	Rollback  bool  // it restores the content of the version before Base
	Content   json.RawMessage
	Users     []string
	Verifiers []byte
}

// Publishable returns the names of the sites and the documents, or an error unless d holds the CA.
func (d Dir) Publishable() (sites []string, stored Documents, err error) {
	err = d.withAuthority(func(a *authority) error {
		for _, s := range a.crl.sites {
			if s.State == joined {
				sites = append(sites, s.Name)
			}
		}
		stored, err = d.readDocuments(a.crl, true)
		return err
	})
	return sites, stored, err
}

// CheckDraft returns the error that Publish would, without publishing.
func (d Dir) CheckDraft(draft Draft) error {
	return d.withAuthority(func(a *authority) error {
		_, err := a.admitDraft(draft)
		return err
	})
}

// Publish signs and stores a new version, which the site's router then spreads.
func (d Dir) Publish(draft Draft) (version int64, err error) {
	err = d.withAuthority(func(a *authority) error {
		stored, err := a.admitDraft(draft)
		if err != nil {
			return err
		}
		version = nextVersion(draft.Base, time.Now())
		payload := documentPayload{
			Version: version, Previous: draft.Base, Rollback: draft.Rollback, Checked: true,
			Content: draft.Content, Users: draft.Users, UsersDigest: usersDigest(draft.Verifiers),
		}
		doc, err := a.signDocument(payload, draft.Verifiers)
		if err != nil {
			return err
		}
		return d.writeDocuments(stored.with(doc))
	})
	return version, err
}

func (a *authority) admitDraft(draft Draft) (Documents, error) {
	stored, err := a.dir.readDocuments(a.crl, true)
	if err != nil {
		return stored, err
	}
	if now := stored.Newest().version(); now != draft.Base {
		return stored, fmt.Errorf("version %d of the mesh configuration has appeared meanwhile; look at it with \"sluice mesh show\", and repeat the command", now)
	}
	return stored, cmp.Or(checkDocumentSize(draft.Content, draft.Verifiers), a.checkUserNames(draft.Users))
}

// resignDocument signs the newest document with the CA's current key, if an earlier key has signed it.
func (a *authority) resignDocument() error {
	stored, err := a.dir.readDocuments(a.crl, true)
	if err != nil || !stored.needsSignature(a.crl) {
		return err
	}
	old := stored.Newest()
	payload := old.documentPayload
	payload.Revision++
	doc, err := a.signDocument(payload, old.Verifiers)
	if err != nil {
		return err
	}
	return a.dir.writeDocuments(stored.with(doc))
}

// needsSignature reports whether other sites would refuse the newest document, because it is not signed by the CA's current
// key.
func (s Documents) needsSignature(l *crl) bool {
	if s.Newest() == nil {
		return false
	}
	_, err := parseDocument(s.Newest().envelope, l.verify)
	return err != nil
}

// userNames returns the users of the newest document.
func (a *authority) userNames() (names []string, err error) {
	stored, err := a.dir.readDocuments(a.crl, true)
	if err != nil || stored.Newest() == nil {
		return nil, err
	}
	return stored.Newest().Users, nil
}
