package login

import (
	"cmp"
	"crypto/tls"

	"sluice/amqp"
	"sluice/router/access"
	"sluice/router/control/auth"
	"sluice/router/control/config"
	"sluice/router/control/policy"
	"sluice/router/control/tlsprofile"
)

var (
	errUserRemoved = amqp.Errorf(amqp.CondUnauthorizedAccess, "the user is no longer in the listener's users file")
	errUnverified  = amqp.Errorf(amqp.CondConnectionForced, "the listener now has peerIds, so routers must connect again")
	errOtherVhost  = amqp.Errorf(amqp.CondConnectionForced, "the listener now leads to another vhost or tenant, so clients must connect again")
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

	// Entry is nil for a connector.
	Entry *Entry `json:"entry,omitempty"`

	// The peer's certificates, if it has any, and the name of the sslProfile that applies to them.
	Certificates tlsprofile.Chain `json:"certificates,omitempty"`
	Profile      string           `json:"profile,omitempty"`

	PasswordUser string `json:"passwordUser,omitempty"` // set if the users file has authenticated the peer
	MeshUser     string `json:"meshUser,omitempty"`     // set if the mesh's configuration has authenticated the peer
	Subject      bool   `json:"subject,omitempty"`      // the policy decides about the connection
	Tenant       string `json:"tenant,omitempty"`
	AwaitsToken  bool   `json:"-"` // the user is not known yet; management does not report such connections

	Caller policy.Caller `json:"caller"` // without its Grant, which only limits links
}

// Rules are the parts of a configuration that one connection is checked against. The router answers from its running state,
// and "check --diff" from the files that a reload would read.
type Rules interface {
	Listeners() []*config.Listener
	// Users returns the users file that applies to the connection, or nil if there is none. known is false if the file cannot
	// be read.
	Users() (users *auth.Users, known bool)
	// CheckMeshUser refuses a user of the mesh who has been removed or has another password.
	CheckMeshUser() *amqp.Error
	// Authorities is called only if the peer has a certificate.
	Authorities() tlsprofile.Authorities
	Policy() *policy.Rules
}

// Review returns the error with which a connection has to be closed, because the router would now refuse it, or nil. heir is
// the result of Heir. Changes of the policy itself are left to policy.Keeper.
func (r *Record) Review(heir *config.Listener, now Rules) *amqp.Error {
	if refusal := r.CheckLogin(heir, now); refusal != nil || heir == nil || r.AwaitsToken {
		return refusal
	}
	return cmp.Or(CheckID(heir.PeerIDs, r.Container, r.Caller.User, r.Role, r.VerifiedID), r.checkVhost(heir, now.Policy()))
}

// CheckLogin is the part of Review that concerns the socket, TLS and SASL. The router also calls it at a peer's open, because
// the rules may have changed during the handshake.
func (r *Record) CheckLogin(heir *config.Listener, now Rules) *amqp.Error {
	if refusal := r.checkCredentials(heir, now); refusal != nil || r.Entry == nil {
		return refusal
	}
	return r.checkEntry(heir, now)
}

// checkCredentials refuses a password or a certificate that is no longer valid.
func (r *Record) checkCredentials(heir *config.Listener, now Rules) *amqp.Error {
	if len(r.Certificates) > 0 {
		if refusal := r.checkCertificate(heir, now.Authorities()); refusal != nil {
			return refusal
		}
	}
	switch {
	case r.MeshUser != "" && heir != nil && !heir.MeshClients:
		return errNoMeshClients
	case r.MeshUser != "":
		return now.CheckMeshUser()
	case r.PasswordUser != "":
		if users, known := now.Users(); known {
			return CheckUser(users, r.PasswordUser)
		}
	}
	return nil
}

// checkCertificate refuses a certificate that has been revoked, or whose CA has been removed.
func (r *Record) checkCertificate(heir *config.Listener, now tlsprofile.Authorities) *amqp.Error {
	if err := now.CheckRevoked(r.Certificates, r.Caller.Connector); err != nil {
		return amqp.Errorf(amqp.CondUnauthorizedAccess, "%v", err)
	}
	if heir != nil && heir.ClientAuth() == tls.NoClientCert {
		return nil // checkMethod refuses a peer that depends on its certificate
	}
	// Without caCertFile, a connector trusts the system's CAs, and a listener lets a client use its password.
	if !now.HasCAs() && (r.Entry == nil || r.Entry.Proof != ByCertificate) {
		return nil
	}
	if err := now.CheckIssuer(r.Certificates, r.Caller.Connector); err != nil {
		return amqp.Errorf(amqp.CondConnectionForced, "%v", err) // the peer may have another certificate by now
	}
	return nil
}

// checkVhost refuses a connection that the listener's policyVhost or multiTenant would now put into another group or tenant.
func (r *Record) checkVhost(heir *config.Listener, rules *policy.Rules) *amqp.Error {
	if r.Entry == nil || !r.Subject {
		return nil
	}
	next := r.Caller
	next.Vhost = r.Entry.Hostname
	if next = next.At(heir); next.Vhost == r.Caller.Vhost && next.MultiTenant == r.Caller.MultiTenant {
		return nil
	}
	_, before := rules.Admit(r.Caller)
	if p, after := rules.Admit(next); after.Refused != "" || after.Vhost != before.Vhost || string(p.Tenant) != r.Tenant {
		return errOtherVhost
	}
	return nil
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
