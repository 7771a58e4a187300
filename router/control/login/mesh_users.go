package login

import (
	"crypto/sha256"
	"fmt"
	"slices"

	"sluice/amqp"
	"sluice/router/control/auth"
)

var (
	// ErrMeshUserRemoved and ErrMeshPassword end the connections of a mesh's user.
	ErrMeshUserRemoved = amqp.Errorf(amqp.CondUnauthorizedAccess, "the user is no longer in the mesh's configuration")
	ErrMeshPassword    = amqp.Errorf(amqp.CondUnauthorizedAccess, "the user's password has changed")
	// errNoMeshClients ends the connections of a mesh's user when their listener no longer has meshClients.
	errNoMeshClients = amqp.Errorf(amqp.CondUnauthorizedAccess, "the listener no longer has meshClients")
)

// MeshUsers are the users of one version of a mesh's configuration. They do not change.
type MeshUsers struct {
	users    *auth.Users
	withheld []string // users whose verifiers this site does not get
	site     string
}

// NewMeshUsers returns the mesh's users as a site knows them. An edge site that is not marked to receive the password
// verifiers (with --users) has the users' names, but nil verifiers.
func NewMeshUsers(site string, names []string, verifiers []byte) (*MeshUsers, error) {
	users, err := auth.ParseUsers(verifiers)
	if err != nil {
		return nil, err
	}
	m := &MeshUsers{users: users, site: site}
	if verifiers == nil {
		m.withheld = names
	}
	return m, nil
}

// explain says why a user could not log in, if the reason is not the password.
func (m *MeshUsers) explain(name string) string {
	if m == nil || !slices.Contains(m.withheld, name) {
		return ""
	}
	return fmt.Sprintf("this site has not received the passwords of the mesh's users; if it is an edge site that was invited without --users, run \"sluice mesh update %s --users=yes\" at the CA's site", m.site)
}

// A meshLogin is the password login of a mesh's user.
type meshLogin struct {
	name        string
	fingerprint [sha256.Size]byte
}

// MeshUser returns the user, if the mesh's configuration has authenticated the client. It is safe for concurrent use.
func (l *Login) MeshUser() (name string, ok bool) {
	if user := l.meshUser.Load(); user != nil {
		return user.name, true
	}
	return "", false
}

// CheckMeshUser refuses a mesh's user who has been removed or has another password now. It is safe for concurrent use.
func (l *Login) CheckMeshUser(now *MeshUsers) *amqp.Error {
	user := l.meshUser.Load()
	if user == nil {
		return nil
	}
	switch fingerprint, exists := now.users.Fingerprint(user.name); {
	case !exists:
		return ErrMeshUserRemoved
	case fingerprint != user.fingerprint:
		return ErrMeshPassword
	}
	return nil
}
