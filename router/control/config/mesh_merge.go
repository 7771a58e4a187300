package config

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"sluice/router/control/enroll"
	"sluice/router/control/files"
)

// localSections are a site's own files as they were loaded. A new mesh configuration is checked against these sections and
// not against the files on disk, so that edits to the files still wait for a reload.
type localSections struct {
	sections  []section
	overrides Overrides
	warnings  Problems
}

// Equal returns true, so that comparisons of configurations ignore these sections. The entities in a Config carry the same
// information.
func (*localSections) Equal(*localSections) bool { return true }

// MeshDir returns the directory whose mesh configures the router: the first meshDir, or "".
func (c *Config) MeshDir() string {
	for _, p := range c.SSLProfiles {
		if p.MeshDir != "" {
			return p.MeshDir
		}
	}
	return ""
}

// WithStoredMesh calls WithMesh with the newest mesh configuration that is stored in MeshDir. If that conflicts with the
// local sections, it uses the version that the router last had in force. It fails if there are stored versions and none can
// be used, because the router would otherwise run without their policy.
func (c *Config) WithStoredMesh() (*Config, Problems) {
	dir := enroll.Dir(c.MeshDir())
	if dir == "" {
		return c, nil
	}
	stored, err := dir.Documents()
	if err != nil {
		return nil, Problems{{Pos: Position{File: string(dir)}, Text: files.Reason(err)}}
	}
	var first Problems
	for _, d := range stored.Candidates() {
		m, err := DecodeMesh(d)
		merged := (*Config)(nil)
		problems := Problems(nil)
		if err != nil {
			problems = Problems{{Pos: Position{File: string(dir)}, Text: err.Error()}}
		} else if merged, problems = c.WithMesh(m); merged != nil {
			for _, p := range first {
				p.Warning, p.Text = true, fmt.Sprintf("the router keeps version %d of the mesh configuration, because the newest version cannot be used here: %s", m.Version, p.Text)
				merged.Warnings = append(merged.Warnings, p)
			}
			return merged, nil
		}
		if first == nil {
			first = problems
		}
	}
	if first != nil {
		return nil, first
	}
	if p := c.IgnoredVhosts(); p != nil { // no mesh configuration has enabled the policy
		return nil, Problems{*p}
	}
	return c, nil
}

// WithMesh returns a copy of c in which the entities of m replace the entities of c.Mesh. It reads no files. The problems
// are conflicts with the local sections, and name the positions of both sections.
func (c *Config) WithMesh(m *Mesh) (*Config, Problems) {
	local := cmp.Or(c.Local, &localSections{warnings: c.Warnings})
	opts := Options{ID: c.Router.ID, Elsewhere: true, Overrides: local.overrides}
	r := new(reporter)
	shared := withoutRepeats(m.sectionsAt(c.Router.ID), local.sections, r)
	// The local sections come last, because a conflict is reported at the later section, and the local section is the one
	// that can be corrected at this site.
	b := newBuilder(opts, r)
	b.scope, b.mesh = filesAndMesh, m
	if local.sections == nil {
		b.scope = partial
	}
	both, problems := b.build(slices.Concat(shared, local.sections))
	if both == nil {
		return nil, slices.DeleteFunc(problems, func(p Problem) bool { return p.Warning })
	}
	if problems := routeConflicts(both.LinkRoutes, m); problems != nil {
		return nil, problems
	}
	next := *c
	old := c.Mesh
	next.Mesh = m
	next.Local = local
	next.Addresses = replaceShared(c.Addresses, old, both.Addresses, m, func(a Address) Position { return a.Pos })
	next.Exchanges = replaceShared(c.Exchanges, old, both.Exchanges, m, func(x Exchange) Position { return x.Pos })
	next.Bindings = replaceShared(c.Bindings, old, both.Bindings, m, func(b Binding) Position { return b.Pos })
	next.LinkRoutes = replaceShared(c.LinkRoutes, old, both.LinkRoutes, m, func(l LinkRoute) Position { return l.Pos })
	next.Vhosts = replaceShared(c.Vhosts, old, both.Vhosts, m, func(v Vhost) Position { return v.Pos })
	if old.has(c.Policy.Pos) || m.has(both.Policy.Pos) {
		next.Policy, next.PolicyOmitted = both.Policy, both.PolicyOmitted
	}
	// Warnings about m are dropped: "sluice mesh apply" has shown them, and the connection that a link route names is
	// expected to exist at one site only.
	with := slices.DeleteFunc(both.Warnings, func(p Problem) bool { return m.has(p.Pos) })
	var without Problems
	if alone, _ := newBuilder(opts, new(reporter)).build(local.sections); alone != nil {
		without = alone.Warnings
	}
	next.Warnings = slices.Concat(except(local.warnings, except(without, with)), except(with, without), b.tolerated)
	return &next, nil
}

// sectionsAt returns the ordinary sections that apply at a site. An exchange and its bindings apply only at the exchange's
// site.
func (m *Mesh) sectionsAt(site string) (sections []section) {
	if m == nil {
		return nil
	}
	siteOf := map[string]string{}
	for _, s := range m.content.Sections {
		if s.Name == "exchange" {
			siteOf[s.get("name")] = s.get(siteAttribute)
		}
	}
	for _, s := range m.content.Sections {
		switch {
		case s.Name == userSection:
		case s.Name == "exchange" && s.get(siteAttribute) != site:
		case s.Name == "binding" && siteOf[s.get("exchangeName")] != site:
		default:
			values := maps.Clone(s.Values)
			pos := m.position(s)
			delete(values, siteAttribute)
			sections = append(sections, section{name: s.Name, pos: pos, attrs: valueOf(values, pos).attrs})
		}
	}
	return sections
}

// withoutRepeats removes the mesh's sections that are identical to a local section, and warns of each. A section can thus
// move from the sites' files to the mesh configuration without ever being absent.
func withoutRepeats(shared, local []section, r *reporter) []section {
	textOf := func(s section) string {
		if e := checkSection(s, new(reporter)); e != nil {
			return canonical(e).text()
		}
		return ""
	}
	at := map[string]Position{}
	for _, s := range local {
		at[textOf(s)] = s.pos
	}
	delete(at, "")
	return slices.DeleteFunc(shared, func(s section) bool {
		pos, repeated := at[textOf(s)]
		if repeated {
			r.warn(pos, "the same %s is in %s; remove this one, or it will conflict when that one changes", s.name, s.pos)
		}
		return repeated
	})
}

// routeConflicts reports each local link route that has the same addresses, direction and destination as a link route of m,
// since one could be mistaken for the other. The check for duplicate names does not find these, because link routes need no
// name.
func routeConflicts(routes []LinkRoute, m *Mesh) (problems Problems) {
	shared := map[string]Position{}
	for _, l := range routes {
		l.Name = ""
		if m.has(l.Pos) {
			shared[l.Key()] = l.Pos
		} else if other, taken := shared[l.Key()]; taken {
			problems = append(problems, Problem{Pos: l.Pos, Text: "the linkRoute " + refer(l.Pos, other) + " has the same addresses, direction and destination; remove one of them"})
		}
	}
	return problems
}

// replaceShared returns the entities of current that do not come from the mesh configuration old, followed by the entities
// that come from m. It takes the latter from the list both, which was built from m and the local sections together.
func replaceShared[T any](current []T, old *Mesh, both []T, m *Mesh, pos func(T) Position) []T {
	return slices.Concat(
		slices.DeleteFunc(slices.Clone(current), func(e T) bool { return old.has(pos(e)) }),
		slices.DeleteFunc(both, func(e T) bool { return !m.has(pos(e)) }))
}

// except returns the problems that are not among others.
func except(problems, others Problems) Problems {
	known := map[string]bool{}
	for _, p := range others {
		known[p.String()] = true
	}
	return slices.DeleteFunc(slices.Clone(problems), func(p Problem) bool { return known[p.String()] })
}
