package login

import (
	"sluice/amqp"
	"sluice/router/access"
	"sluice/router/control/auth"
	"sluice/router/control/config"
	"sluice/router/control/policy"
)

var (
	errUserRemoved = amqp.Errorf(amqp.CondUnauthorizedAccess, "the user is no longer in the listener's users file")
	errUnverified  = amqp.Errorf(amqp.CondConnectionForced, "the listener now has peerIds, so routers must connect again")
)

// A Record has the facts by which a reload decides whether an open connection stays. Management
// reports it as JSON, so that "check --diff" can make the same decisions.
type Record struct {
	ID         uint64      `json:"id"`
	Container  string      `json:"container"`
	Role       config.Role `json:"role"`
	VerifiedID bool        `json:"verifiedId,omitempty"`

	// The listener whose rules apply; empty for a connector.
	Listener  string `json:"listener,omitempty"`
	Socket    string `json:"socket,omitempty"`
	UsersFile string `json:"usersFile,omitempty"`

	PasswordUser string `json:"passwordUser,omitempty"` // set if the users file has authenticated the peer
	MeshUser     string `json:"meshUser,omitempty"`     // set if the mesh's configuration has authenticated the peer
	Subject      bool   `json:"subject,omitempty"`      // the policy decides about the connection
	Tenant       string `json:"tenant,omitempty"`

	Caller policy.Caller `json:"caller"` // without its Grant, which only limits links
}

// CheckUser refuses a user who has logged in with a password and has since been removed from the listener's users. If users
// is nil, it refuses every name.
func CheckUser(users *auth.Users, name string) *amqp.Error {
	if users == nil || users.Removed(name) {
		return errUserRemoved
	}
	return nil
}

// CheckID applies peerIds. verified says that a router's ID was compared with its container-id when it connected.
func CheckID(ids access.PeerIDs, id, user string, role config.Role, verified bool) *amqp.Error {
	refusal := ids.Check(id, user)
	if refusal == nil && len(ids) > 0 && role.BetweenRouters() && !verified {
		return errUnverified
	}
	return refusal
}
