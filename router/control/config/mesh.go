package config

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"sluice/router/control/enroll"
	"sluice/router/control/schema"
)

// meshSectionNames are the sections that "sluice mesh apply" distributes.
var meshSectionNames = []string{"address", "exchange", "binding", "linkRoute", "policy", "vhost", userSection}

const (
	userSection   = "user" // exists only in a Mesh, which stores the section without its password
	siteAttribute = "site" // the site at which an exchange runs; exists only in a Mesh
)

// A Mesh is the configuration that "sluice mesh apply" gives every site. Environment variables and
// passwords were resolved when it was read: nothing in it refers to the machine that uses it.
type Mesh struct {
	Version   int64  // 0 until it is published
	Verifiers []byte // password verifiers as a users file; nil without users, or at an edge site without --users
	Unchecked bool   // an earlier release has applied it, and did not refuse unsafe access rules

	// AccessVersion is the newer version from which the policy and the users are, or 0. See WithAccessOf.
	AccessVersion int64

	content meshContent
}

// meshContent is the content of an enroll.Document.
type meshContent struct {
	File     string        `json:"file"` // the name of the file that it was read from, for error messages
	Sections []meshSection `json:"sections"`
}

// A meshSection is one section in a form that does not depend on the syntax of its file. Its values are strings or maps.
type meshSection struct {
	Name   string         `json:"name"`
	Line   int            `json:"line"`
	Values map[string]any `json:"values"`
}

// DecodeMesh returns the configuration in a document, or nil for a nil document.
func DecodeMesh(d *enroll.Document) (*Mesh, error) {
	if d == nil {
		return nil, nil
	}
	m := &Mesh{Version: d.Version, Verifiers: d.Verifiers, Unchecked: !d.Checked}
	decoder := json.NewDecoder(bytes.NewReader(d.Content))
	decoder.UseNumber()
	decoder.DisallowUnknownFields()
	if err := decoder.Decode(&m.content); err != nil {
		return nil, fmt.Errorf("this sluice cannot read the mesh configuration (%w); upgrade it", err)
	}
	for _, s := range m.content.Sections {
		if _, namesFile := s.Values["policyDir"]; namesFile || !slices.Contains(meshSectionNames, s.Name) {
			return nil, fmt.Errorf("%s: this sluice does not take such a %s section from the mesh; upgrade it", m.position(s), quoted(s.Name))
		}
	}
	return m, nil
}

// Encode returns the content of an enroll.Document for m. The content does not include the password verifiers.
func (m *Mesh) Encode() []byte {
	data, _ := json.Marshal(m.content) // cannot fail for values from a file or from JSON
	return data
}

// Equal reports whether two configurations have the same sections and passwords, whatever their versions. Either may be nil.
func (m *Mesh) Equal(other *Mesh) bool {
	if m == nil || other == nil {
		return m == other
	}
	return m.Text() == other.Text() && bytes.Equal(m.Verifiers, other.Verifiers)
}

// UserNames returns the users that the configuration defines. m may be nil.
func (m *Mesh) UserNames() []string { return m.attributes(userSection, "name") }

// ExchangeSites returns the sites that have an exchange.
func (m *Mesh) ExchangeSites() []string { return m.attributes("exchange", siteAttribute) }

// RouteConnections returns the listeners and connectors that link routes name.
func (m *Mesh) RouteConnections() []string { return m.attributes("linkRoute", "connection") }

// InMesh reports whether a mesh configuration can have sections of a type.
func InMesh(section string) bool { return slices.Contains(meshSectionNames, section) }

func (m *Mesh) attributes(section, attribute string) (values []string) {
	if m == nil {
		return nil
	}
	for _, s := range m.content.Sections {
		if v := s.get(attribute); s.Name == section && v != "" {
			values = append(values, v)
		}
	}
	return values
}

func (s meshSection) get(attribute string) string {
	text, _ := s.Values[attribute].(string)
	return text
}

const meshFilePrefix = "mesh configuration "

// position returns the position of a section. Its file name has a prefix, so that it cannot be mistaken for a position in a
// local file of the same name.
func (m *Mesh) position(s meshSection) Position {
	return Position{File: meshFilePrefix + m.content.File, Line: s.Line}
}

// has reports whether an entity at pos comes from m, which may be nil.
func (m *Mesh) has(pos Position) bool { return m != nil && pos.File == m.position(meshSection{}).File }

// Text returns the configuration in the .conf syntax. Loading the result with LoadMesh gives a Mesh with the same Text.
func (m *Mesh) Text() string {
	var texts []string
	for _, s := range m.content.Sections {
		texts = append(texts, s.text())
	}
	return strings.Join(texts, "\n")
}

// leadingAttributes identify a section, and are written first.
var leadingAttributes = []string{"name", "hostname", "prefix", "pattern", "exchangeName", "address"}

// names returns the attributes in the order in which they are written.
func (s meshSection) names() []string {
	rank := func(name string) int {
		if name == "groups" {
			return len(leadingAttributes) + 1
		}
		if i := slices.Index(leadingAttributes, name); i >= 0 {
			return i
		}
		return len(leadingAttributes)
	}
	names := slices.Sorted(maps.Keys(s.Values))
	slices.SortStableFunc(names, func(a, b string) int { return rank(a) - rank(b) })
	return names
}

func (s meshSection) text() string {
	var b strings.Builder
	b.WriteString(s.Name + " {\n")
	for _, name := range s.names() {
		text, isText := s.Values[name].(string)
		if isText {
			text = example(text)
		} else {
			text = literalJSON(valueOf(s.Values[name], Position{}), "    ")
		}
		b.WriteString("    " + name + ": " + text + "\n")
	}
	return b.String() + "}\n"
}

// literalJSON formats a value as JSON, quoting its strings so that they are not expanded as environment variables when they
// are read again.
func literalJSON(v value, indent string) string {
	var parts []string
	switch v.kind {
	case nullValue:
		return "null"
	case textValue:
		return Quote(v.text)
	case listValue:
		for _, item := range v.items {
			parts = append(parts, literalJSON(item, indent))
		}
		return "[" + strings.Join(parts, ", ") + "]"
	case mapValue:
		for _, a := range v.attrs { // variables in names are not expanded
			parts = append(parts, "\n"+indent+"    "+jsonText(a.name)+": "+literalJSON(a.value, indent+"    "))
		}
		return "{" + strings.Join(parts, ",") + "\n" + indent + "}"
	}
	return v.text
}

// canonical converts a checked section to the form in which a Mesh stores it.
func canonical(e *entity) meshSection {
	s := meshSection{Name: e.schema.FileName(), Line: e.pos.Line, Values: map[string]any{}}
	for name, g := range e.given {
		switch {
		case g.value.kind == mapValue:
			s.Values[name] = g.value.asWritten()
		case g.value.kind == listValue:
			s.Values[name] = strings.Join(e.list(name), ", ")
		case g.attr.Type == schema.Boolean && g.yes:
			s.Values[name] = "yes"
		case g.attr.Type == schema.Boolean:
			s.Values[name] = "no"
		default:
			s.Values[name] = g.text
		}
	}
	return s
}
