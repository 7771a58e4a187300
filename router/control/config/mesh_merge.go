package config

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"sluice/router/control/enroll"
	"sluice/router/control/files"
)

// localSections are a site's own files as they were loaded. A new mesh configuration is checked against
// them, so that edits to the files still wait for a reload.
type localSections struct {
	sections  []section
	overrides Overrides
	warnings  Problems
}

// Equal always holds: the entities in a Config say all that these sections do.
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

// WithStoredMesh is WithMesh for the newest document in MeshDir or, if that conflicts, the one that the router
// last had in force. If there are documents and none can be used, it fails: the router would run without their policy.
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
		merged, problems := (*Config)(nil), Problems(nil)
		if err != nil {
			problems = Problems{{Pos: Position{File: string(dir)}, Text: err.Error()}}
		} else if merged, problems = c.WithMesh(m); merged != nil {
			for _, p := range first {
				p.Warning, p.Text = true, fmt.Sprintf("the router keeps version %d of the mesh configuration, because the newest does not fit: %s", m.Version, p.Text)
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
	return c, nil
}

// WithMesh returns a copy of c with the entities of m in place of those of c.Mesh. It reads no files.
// The problems are conflicts with the local sections, and name both places.
func (c *Config) WithMesh(m *Mesh) (*Config, Problems) {
	local := cmp.Or(c.Local, &localSections{warnings: c.Warnings})
	opts, r := Options{ID: c.Router.ID, Elsewhere: true}, new(reporter)
	shared := withoutRepeats(m.sectionsAt(c.Router.ID), local.sections, r)
	// Errors are reported at the later section, and the local one is what can be corrected at this site.
	both, problems := newBuilder(opts, r).build(slices.Concat(shared, local.sections), local.overrides)
	if both == nil {
		return nil, slices.DeleteFunc(problems, func(p Problem) bool { return p.Warning })
	}
	if problems := routeConflicts(both.LinkRoutes, m); problems != nil {
		return nil, problems
	}
	next, old := *c, c.Mesh
	next.Mesh, next.Local = m, local
	next.Addresses = replaceShared(c.Addresses, old, both.Addresses, m, func(a Address) Position { return a.Pos })
	next.Exchanges = replaceShared(c.Exchanges, old, both.Exchanges, m, func(x Exchange) Position { return x.Pos })
	next.Bindings = replaceShared(c.Bindings, old, both.Bindings, m, func(b Binding) Position { return b.Pos })
	next.LinkRoutes = replaceShared(c.LinkRoutes, old, both.LinkRoutes, m, func(l LinkRoute) Position { return l.Pos })
	next.Vhosts = replaceShared(c.Vhosts, old, both.Vhosts, m, func(v Vhost) Position { return v.Pos })
	if old.has(c.Policy.Pos) || m.has(both.Policy.Pos) {
		next.Policy = both.Policy
	}
	// The command has shown the warnings about m, and a link route's connection is expected at one site only.
	with := slices.DeleteFunc(both.Warnings, func(p Problem) bool { return m.has(p.Pos) })
	var without Problems
	if alone, _ := newBuilder(opts, new(reporter)).build(local.sections, local.overrides); alone != nil {
		without = alone.Warnings
	}
	next.Warnings = append(except(local.warnings, except(without, with)), except(with, without)...)
	return &next, nil
}

// sectionsAt returns the ordinary sections that apply at a site. Bindings are where their exchange is.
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
			values, pos := maps.Clone(s.Values), m.position(s)
			delete(values, siteAttribute)
			sections = append(sections, section{name: s.Name, pos: pos, attrs: valueOf(values, pos).attrs})
		}
	}
	return sections
}

// withoutRepeats leaves out the shared sections that a local file has too. A section can thus move from
// the sites' files to the mesh without ever being absent.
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

// routeConflicts reports local link routes that a shared one would be mistaken for. Routes need no unique name.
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

// replaceShared returns the entities of current that are not from old, and those of both that are from m.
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
