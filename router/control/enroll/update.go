package enroll

import "fmt"

// An Update changes a site's settings. A nil field leaves its setting unchanged.
type Update struct {
	Address     *Address
	ClientHosts *[]string // from ParseClientHosts, or empty
	Users       *bool
}

// Update changes the settings of a site that has joined.
func (d Dir) Update(name string, u Update) error {
	return d.withAuthority(func(a *authority) error {
		r := a.find(name)
		if r == nil || r.State != joined || !validRole(r.Role) {
			return fmt.Errorf("no site %q has joined, or it has been revoked; see \"sluice mesh list\"", name)
		}
		if u.Address != nil {
			if err := a.setAddress(r, *u.Address); err != nil {
				return err
			}
		}
		if u.ClientHosts != nil {
			if err := a.checkHosts(name, *u.ClientHosts); err != nil {
				return err
			}
			r.ClientHosts = *u.ClientHosts
		}
		if u.Users != nil {
			if r.Role != Edge {
				return fmt.Errorf("%q is an interior site, and those always get the password verifiers", name)
			}
			r.Users = *u.Users
		}
		return a.save()
	})
}

func (a *authority) setAddress(r *record, at Address) error {
	switch other := a.index().byAddress[at]; {
	case r.Role != Interior:
		return fmt.Errorf("%q is an edge site, which accepts no other sites and so has no address", r.Name)
	case at.Host == "":
		return fmt.Errorf("the address of site %q cannot be empty", r.Name)
	case other != nil && other != r:
		return fmt.Errorf("site %q has the address %s already; change that one first", other.Name, at)
	}
	r.Address = at
	return nil
}
