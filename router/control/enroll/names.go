package enroll

import (
	"fmt"
	"slices"
	"strings"

	"sluice/router/access"
)

// Sites, client certificates and users all log in under their bare names, so a policy cannot tell them apart. Each name
// therefore belongs to only one of the three kinds. Names are compared without regard to case, to guard against typing
// mistakes.

// holdsName reports whether the record reserves its name. A site keeps its name even when revoked, as policies may still
// list it.
func (r *record) holdsName() bool {
	return r.State != revoked || (r.Role != Client && (r.Certificate != nil || r.serial() != ""))
}

func (r *record) kind() string { return kindOf(r.Role) }

func kindOf(role string) string {
	if role == Client {
		return "client"
	}
	return "site"
}

// checkNewName refuses to invite r under a name that is taken.
func (a *authority) checkNewName(r *record) error {
	if r.Role == Client && strings.EqualFold(r.Name, access.Anonymous) {
		return fmt.Errorf("%q is the name of clients without a login; choose another name", r.Name)
	}
	for _, other := range a.Sites {
		switch {
		case other.kind() != r.kind() && other.holdsName() && strings.EqualFold(other.Name, r.Name):
			return fmt.Errorf("%q is the name of a %s; choose another name for the %s", other.Name, other.kind(), r.kind())
		case other.Name == r.Name && other.State == joined:
			return fmt.Errorf("%s %q has joined already; choose another name, or revoke that %[1]s first", r.kind(), r.Name)
		}
	}
	users, err := a.userNames()
	if err != nil {
		return err
	}
	if i := slices.IndexFunc(users, func(user string) bool { return strings.EqualFold(user, r.Name) }); i >= 0 {
		return fmt.Errorf("%q is a user in the mesh's configuration; choose another name for the %s, or remove the user first", users[i], r.kind())
	}
	return nil
}

// checkUserNames refuses users that have the name of a site or a client.
func (g *registry) checkUserNames(users []string) error {
	taken := map[string]*record{}
	for _, r := range g.Sites {
		if r.holdsName() {
			taken[strings.ToLower(r.Name)] = r
		}
	}
	for _, user := range users {
		if r := taken[strings.ToLower(user)]; r != nil {
			return fmt.Errorf("user %q has the name of the %s %s; choose another name", user, r.kind(), r.Name)
		}
	}
	return nil
}
