package config

import (
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"unicode"

	"sluice/router/control/auth"
	"sluice/router/control/files"
	"sluice/router/control/internal/meshdir"
	"sluice/router/control/schema"
)

// A MeshUser is a user section.
type MeshUser struct {
	Pos      Position
	Name     string
	Password auth.Secret // resolved; if it is empty, the user keeps the current password
}

// LoadMesh reads a file for "sluice mesh apply". The Mesh has no password verifiers, and is nil if the problems include an
// error. The argument sites lists the valid values for the attribute site of an exchange.
func LoadMesh(path string, sites []string) (*Mesh, []MeshUser, Problems) {
	l := &meshLoader{reporter: &reporter{confByAnyName: true}, sites: sites} // "mesh show" prints the .conf syntax
	return l.load(path, readFile(path, l.reporter))
}

// LoadWithMesh is like Load, for commands that only examine a configuration's rules. One of the files may be a mesh
// configuration (a file for "sluice mesh apply"), which then replaces the site's stored mesh configuration. The passwords in
// that file are not read, so its users cannot log in.
func LoadWithMesh(paths []string, opts Options) (*Config, Problems) {
	var mesh *Mesh
	var local []section
	r := new(reporter)
	for _, path := range paths {
		l := &meshLoader{reporter: &reporter{confByAnyName: true}, rulesOnly: true}
		sections := readFile(path, l.reporter)
		if mesh != nil || !onlyForMesh(sections) {
			local = append(local, sections...)
			r.mistakes = append(r.mistakes, l.mistakes...)
			r.warnings = append(r.warnings, l.warnings...)
			continue
		}
		m, _, problems := l.load(path, sections)
		if m == nil {
			return nil, problems
		}
		mesh = m
	}
	opts.meshFollows = mesh != nil
	c, problems := assemble(local, opts, r)
	if c == nil || mesh == nil {
		return c, problems
	}
	if c.Local == nil {
		c.Local = &localSections{local, opts.Overrides, c.Warnings}
	}
	return c.WithMesh(mesh)
}

// CheckMeshFile checks a file as "sluice mesh apply" would, but without its passwords and sites. The results are like those of
// Load, but the Config describes no router. If the file need not be a mesh configuration, isMesh is false and nothing is checked.
func CheckMeshFile(path string) (c *Config, problems Problems, isMesh bool) {
	l := &meshLoader{reporter: &reporter{confByAnyName: true}, rulesOnly: true}
	sections := readFile(path, l.reporter)
	if !onlyForMesh(sections) {
		return nil, nil, false
	}
	m, _, problems := l.load(path, sections)
	if m == nil {
		return nil, problems, true
	}
	l.built.Warnings = problems
	return l.built, nil, true
}

// loadMeshAlone returns a configuration that has only the sections of a mesh configuration. It reads no passwords.
func loadMeshAlone(path string, sections []section, r *reporter) (*Config, Problems) {
	m, _, problems := (&meshLoader{reporter: r, rulesOnly: true, complete: true}).load(path, sections)
	if m == nil {
		return nil, problems
	}
	return new(Config).WithMesh(m)
}

// onlyForMesh reports whether a file must be a mesh configuration: it has a user section or an attribute site, and no
// section of a type that is restricted to a site's own files.
func onlyForMesh(sections []section) (found bool) {
	for _, s := range sections {
		if known := schema.ByFileName(s.name); known != nil && !InMesh(known.FileName()) {
			return false
		}
		hasSite := slices.ContainsFunc(s.attrs, func(a attr) bool { return a.name == siteAttribute })
		found = found || s.name == userSection || hasSite
	}
	return found
}

// A meshLoader loads a mesh configuration. It separates the user sections and the site attributes, which only a mesh
// configuration can have, from the ordinary sections.
type meshLoader struct {
	*reporter
	sites    []string
	users    []MeshUser
	ordinary []section
	sections []meshSection
	built    *Config // from the ordinary sections

	passwordAt map[Position]bool
	rulesOnly  bool // the result will not be published, so passwords are not resolved and sites are not checked
	complete   bool // check the file as if the sites' own files had no access rules
}

func (l *meshLoader) load(path string, sections []section) (*Mesh, []MeshUser, Problems) {
	l.passwordAt = map[Position]bool{}
	for _, s := range sections {
		l.add(s)
	}
	l.checkUsers()
	l.refuseDoubtfulPasswords()
	if expanded := new(reporter); len(l.mistakes) == 0 { // an expanded variable may contain invalid UTF-8
		checkText(sections, expanded)
		l.mistakes = expanded.mistakes
	}
	b := newBuilder(Options{Elsewhere: true, ID: "mesh"}, l.reporter)
	if !l.complete {
		b.scope = partial
	}
	c, problems := b.build(l.ordinary)
	if c == nil {
		return nil, nil, problems
	}
	l.built = c
	// Warnings without a position concern the router as a whole, which this file does not describe.
	warnings := slices.DeleteFunc(c.Warnings, func(p Problem) bool { return p.Pos.File == "" })
	return &Mesh{content: meshContent{filepath.Base(path), l.sections}}, l.users, warnings
}

func (l *meshLoader) add(s section) {
	known := schema.ByFileName(schema.CamelCase(s.name))
	switch {
	case s.none, l.full():
		return
	case s.name == userSection:
		l.addUser(s)
		return
	case known == nil:
		l.ordinary = append(l.ordinary, s) // the builder reports it
		return
	case known.FileName() == "autoLink":
		l.mistake(s.pos, "an autoLink belongs to the site that connects to the broker; move it to that site's own file, and keep its address section here")
		return
	case !slices.Contains(meshSectionNames, known.FileName()):
		l.mistake(s.pos, "the section %s stays local; move it to the site's own file. A mesh configuration can have %s", known.FileName(), either(meshSectionNames))
		return
	}
	site := ""
	if known.FileName() == "exchange" {
		site = l.takeSite(&s)
	}
	l.ordinary = append(l.ordinary, s)
	e := checkSection(s, new(reporter)) // the builder reports its problems
	if e == nil {
		return
	}
	if g := e.given["policyDir"]; g != nil {
		l.mistake(g.pos, "policyDir names files, which stay local; write its vhosts as sections of this file")
	}
	written := canonical(e)
	if site != "" {
		written.Values[siteAttribute] = site
	}
	l.sections = append(l.sections, written)
}

// takeSite removes the attribute site from an exchange, and returns its value.
func (l *meshLoader) takeSite(s *section) string {
	i := slices.IndexFunc(s.attrs, func(a attr) bool { return a.name == siteAttribute })
	if i < 0 {
		l.mistake(s.pos, "an exchange runs at one site, or each site would make its own copies of every message; add site: NAME to it")
		return ""
	}
	v := s.attrs[i].value
	s.attrs = slices.Delete(slices.Clone(s.attrs), i, i+1)
	if !slices.Contains(l.sites, v.text) && !v.unresolved && !l.rulesOnly {
		l.unknown(v.pos, `a name from "sluice mesh list"`, schema.Nearest(v.text, l.sites), "the mesh has no site %s", quoted(v.text))
	}
	return v.text
}

func (l *meshLoader) addUser(s section) {
	u := MeshUser{Pos: s.pos}
	seen := map[string]bool{}
	for _, a := range s.attrs {
		switch v := a.value; {
		case a.name != "name" && a.name != "password":
			l.unknown(a.pos, "name or password", schema.Nearest(a.name, []string{"name", "password"}), "user has no attribute %s", quoted(a.name))
		case seen[a.name]:
			l.mistake(a.pos, "%s is given twice; write one user section for each user", a.name)
		case v.unresolved:
		case v.text == "" || v.kind == nullValue:
			l.mistake(a.pos, "%s must be text that is not empty", a.name)
		case a.name == "name":
			u.Name = v.text
		case !l.rulesOnly:
			u.Password = l.password(a)
		}
		seen[a.name] = true
	}
	if !seen["name"] {
		l.missing(s.pos, "user", "name", len(s.attrs) == 0)
	}
	l.users = append(l.users, u)
	l.sections = append(l.sections, meshSection{userSection, s.pos.Line, map[string]any{"name": u.Name}})
}

// The sizes of the parts of a result of auth.BuildUsers.
const (
	usersHeaderBytes = 35
	userBytes        = 359 // a line, without the name
)

// checkUsers reports duplicate users, and more users than fit into a mesh configuration. It calculates the size in advance,
// because hashing so many passwords would take minutes.
func (l *meshLoader) checkUsers() {
	definedAt := map[string]Position{}
	size := usersHeaderBytes
	for i, u := range l.users {
		size += len(u.Name) + userBytes
		if size > meshdir.MaxVerifiers {
			l.mistake(u.Pos, "the file has %d users, but only the first %d fit the limit of %s; "+
				"use a saslUsersFile or an oauthProvider for this many users",
				len(l.users), i, schema.FormatBytes(meshdir.MaxVerifiers))
			return
		}
		if first, twice := definedAt[u.Name]; twice {
			l.mistake(u.Pos, "user %s is already defined %s; remove one of them", quoted(u.Name), refer(u.Pos, first))
		} else if u.Name != "" {
			definedAt[u.Name] = u.Pos
		}
	}
}

// refuseDoubtfulPasswords turns the warnings about how a password is written into errors, because the password that was
// published cannot be looked up later.
func (l *meshLoader) refuseDoubtfulPasswords() {
	all := l.warnings
	l.warnings = nil
	for _, p := range all {
		if l.passwordAt[p.Pos] {
			p.Warning = false
			p.Text += ". With env:NAME or file:PATH, a password needs no quoting"
		}
		l.reporter.add(p)
	}
}

// unexpanded matches text that was probably meant as an environment variable, but is not expanded. If that text became the
// password, it would be easy to guess from the user's name.
var unexpanded = regexp.MustCompile(`^\$\{\w+\}$|^\$[A-Z][A-Z0-9]*_[A-Z0-9_]+$`)

func (l *meshLoader) password(a attr) auth.Secret {
	v := a.value
	l.passwordAt[v.pos] = true
	if unexpanded.MatchString(v.text) {
		l.mistake(v.pos, "the password looks like a variable, but only ${UPPER_CASE} is expanded; use env:NAME, or put pass: before it if it is the password")
	}
	secret, _, err := auth.ResolvePassword(v.text, auth.PasswordForms{})
	if err != nil {
		l.mistake(v.pos, "password: %s", files.Reason(err))
	} else if secret == "" {
		l.mistake(v.pos, "the password is empty; give one, or remove the attribute to keep the current one")
	} else if strings.ContainsFunc(secret.Reveal(), func(c rune) bool { return unicode.IsControl(c) && c != '\t' }) {
		l.mistake(v.pos, "the password has a line break or another control character, perhaps at its end; remove that")
	} else if warning := auth.PasswordFileWarning(v.text); warning != "" {
		l.warn(a.pos, "password: %s", warning)
	}
	return secret
}
