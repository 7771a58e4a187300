package config

import (
	"cmp"
	"slices"
)

// WithAccessOf returns m with the policy, the vhosts and the users of a newer version. It is for a site that cannot use the
// rest of that version. The result keeps the Version of m, which may be nil.
func (m *Mesh) WithAccessOf(newer *Mesh) *Mesh {
	controlsAccess := func(s meshSection) bool { return s.Name == "policy" || s.Name == "vhost" || s.Name == userSection }
	mixed := &Mesh{AccessVersion: newer.Version, Verifiers: newer.Verifiers, Unchecked: newer.Unchecked}
	if m != nil {
		mixed.Version = m.Version
		mixed.content = meshContent{m.content.File, slices.DeleteFunc(slices.Clone(m.content.Sections), controlsAccess)}
	}
	mixed.content.File = cmp.Or(mixed.content.File, newer.content.File)
	for _, s := range newer.content.Sections {
		if controlsAccess(s) {
			mixed.content.Sections = append(mixed.content.Sections, s)
		}
	}
	return mixed
}
