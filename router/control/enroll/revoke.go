package enroll

import (
	"context"
	"errors"
	"fmt"
	"slices"
)

// A Revocation says how far the exclusion of a site or client has got.
type Revocation struct {
	Invitation  bool     // only an invitation was cancelled: the site had not joined
	Announced   bool     // this site's router runs
	Unconfirmed []string // sites that have not confirmed the new CRL
}

// Revoke excludes a site or client, or cancels its invitation.
func (d Dir) Revoke(name string) error {
	_, err := d.revoke(name)
	return err
}

// revoke revokes a site or client, and returns its record as it was before. It also revokes the name, because a restored CA
// may not know which certificate has that name now.
func (d Dir) revoke(name string) (was record, err error) {
	err = d.withAuthority(func(a *authority) error {
		r, err := a.revocable(name)
		if err != nil {
			return err
		}
		was = *r
		if r.State == invited && a.listed[name].Name != "" {
			a.Sites = slices.DeleteFunc(a.Sites, func(other *record) bool { return other == r })
			a.followNames()
			r = a.find(name)
		}
		r.State, r.Expires, r.revokedNow = revoked, never, true
		return a.save()
	})
	return was, err
}

func (a *authority) revocable(name string) (*record, error) {
	switch r := a.find(name); {
	case r == nil:
		return nil, fmt.Errorf("there is no site %q; see \"sluice mesh list\" (a CA from a backup learns of later sites when its router reaches one)", name)
	case name == a.holder:
		return nil, fmt.Errorf("site %q holds the CA and cannot be revoked; first hand the CA to another site with \"sluice mesh move NAME\"", name)
	default:
		return r, nil
	}
}

// Exclude is Revoke, followed by a check that the sites agree. Unless forced, it refuses to revoke the oldest site with an
// address, which all other sites connect to, if that would cut some of them off.
func (d Dir) Exclude(ctx context.Context, name string, force bool) (result Revocation, err error) {
	var oldest bool
	if err := d.withAuthority(func(a *authority) error {
		r, err := a.revocable(name)
		oldest = r == a.Sites[slices.IndexFunc(a.Sites, func(r *record) bool { return r.State == joined && r.Address.Host != "" })]
		return err
	}); err != nil {
		return result, err
	}
	if oldest && !force {
		if err := d.survey(ctx, surveyRequest{Without: name}).checkRetirement(name); err != nil {
			return result, err
		}
	}
	was, err := d.revoke(name)
	if err != nil {
		return result, err
	}
	s := d.survey(ctx, surveyRequest{})
	if s.silent != nil && was.Role == Interior && sleep(ctx, minPause) { // their answers may have been routed through the revoked site
		s = d.survey(ctx, surveyRequest{})
	}
	result = Revocation{Invitation: was.State == invited, Announced: s.err == nil, Unconfirmed: s.unconfirmed()}
	for site, answer := range s.answers {
		if answer.Holder != s.list.holder {
			return result, fmt.Errorf("site %q says that the CA is now at site %q; run this command there", site, answer.Holder)
		}
	}
	if was.State != invited && was.Recovered && was.serial() == "" && (s.err != nil || len(result.Unconfirmed) > 0) {
		return result, fmt.Errorf("only the name %q is revoked, because the restored CA has not seen that site's certificate; "+
			"run this command again while all sites are online", name)
	}
	return result, nil
}

// checkRetirement returns an error if, without the named site, some online sites would have no path to the CA's site.
func (s survey) checkRetirement(name string) error {
	if errors.Is(s.err, ErrNotRunning) {
		return fmt.Errorf("cannot check whether the sites can do without %q: %w, or use --force", name, s.err)
	} else if s.err != nil {
		return s.err
	}
	links := map[string][]string{}
	for site, answer := range s.answers {
		for _, peer := range answer.Peers {
			links[site], links[peer] = append(links[site], peer), append(links[peer], site)
		}
	}
	reached := map[string]bool{name: true, s.list.holder: true}
	for queue := []string{s.list.holder}; len(queue) > 0; queue = queue[1:] {
		for _, peer := range links[queue[0]] {
			if e := s.list.byName[peer]; !reached[peer] && e != nil && e.Role == Interior {
				queue = append(queue, peer)
			}
			reached[peer] = true
		}
	}
	var cutOff []string
	for _, site := range s.list.sites {
		if site.State == joined && links[site.Name] != nil && !reached[site.Name] {
			cutOff = append(cutOff, site.Name)
		}
	}
	if cutOff != nil {
		return fmt.Errorf("without %q, these sites would be cut off: %s; let each reach the address of another interior site "+
			"(\"sluice mesh update NAME --address\" corrects one), or use --force", name, Names(cutOff))
	}
	return nil
}
