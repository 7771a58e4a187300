package enroll

import (
	"errors"
	"time"
)

// An Invitation holds the settings that the CA approves for a site or client before it joins.
type Invitation struct {
	Name, Role string
	// Via is the address at which the invitee joins. Zero means the CA's site or, for a client, the first client host.
	Via     Address
	Expires time.Time

	ClientHosts []string // from ParseClientHosts
	Users       bool     // an edge site gets the password verifiers
}

// Invite is InviteWith for a site without client hosts.
func (d Dir) Invite(name, role string, via Address, expires time.Time) (Token, error) {
	return d.InviteWith(Invitation{Name: name, Role: role, Via: via, Expires: expires})
}

// prepare checks an invitation, and returns its record. It sets a client's Via.
func (a *authority) prepare(i *Invitation) (r *record, err error) {
	r = &record{
		Site:     Site{Name: i.Name, Role: i.Role, State: invited, Expires: i.Expires.UTC().Truncate(time.Millisecond)},
		settings: settings{grants: grants{ClientHosts: i.ClientHosts, Users: i.Users}},
	}
	if err := a.checkNewName(r); err != nil {
		return nil, err
	}
	if i.Role != Client {
		return r, a.checkHosts(i.Name, i.ClientHosts)
	}
	if i.Via.Host != "" {
		return r, nil
	}
	for _, site := range a.Sites {
		if site.State == joined && len(site.ClientHosts) > 0 {
			i.Via, err = ParseAddress(site.ClientHosts[0])
			return r, err
		}
	}
	return nil, errors.New(`no site has a listener for clients; first run "sluice mesh update SITE --client-hosts HOST"`)
}
