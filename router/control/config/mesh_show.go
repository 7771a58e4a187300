package config

import (
	"slices"
	"strings"
)

// JSON returns the configuration as a list of sections in the .json syntax. Loading the result with LoadMesh gives a Mesh
// with the same Text.
func (m *Mesh) JSON() []byte {
	list := value{kind: listValue}
	for _, s := range m.content.Sections {
		attributes := value{kind: mapValue}
		for _, name := range s.names() {
			attributes.attrs = append(attributes.attrs, attr{name: name, value: valueOf(s.Values[name], Position{})})
		}
		list.items = append(list.items, value{kind: mapValue, attrs: []attr{{name: s.Name, value: attributes}}})
	}
	return []byte(literalJSON(list, ""))
}

// shownSections returns the sections in the object that "sluice mesh show" prints as JSON or YAML. The result rest has the
// keys that do not belong to that format.
func shownSections(keys []attr, r *reporter) (sections []section, rest []attr) {
	if !slices.ContainsFunc(keys, func(a attr) bool { return a.name == "configuration" }) {
		return nil, keys
	}
	for _, a := range keys {
		switch a.name {
		case "configuration":
			sections = append(sections, sectionsOf(a.value, r)...)
		case "text":
			// The command has written its line ends as \n, which is not a misused backslash.
			r.warnings = slices.DeleteFunc(r.warnings, func(p Problem) bool { return p.Pos == a.value.pos })
			r.warn(a.pos, "text has no effect, because the sections under configuration apply; remove it")
		case "version", "previous", "applied":
		default:
			rest = append(rest, a)
		}
	}
	return sections, rest
}

// Settings returns the attributes that the configuration sets explicitly. The outer map is keyed by the entity's name in
// previews, such as "address news/#". The attributes of a vhost's groups are named groups.GROUP.ATTRIBUTE. Users are left
// out.
func (m *Mesh) Settings() map[string]map[string]string {
	all := map[string]map[string]string{}
	for _, s := range m.content.Sections {
		if s.Name == userSection {
			continue
		}
		attrs := valueOf(s.Values, Position{}).attrs
		settings := map[string]string{}
		flattenSettings(settings, "", attrs)
		all[entityName(section{name: s.Name, attrs: attrs})] = settings
	}
	return all
}

func flattenSettings(settings map[string]string, prefix string, attrs []attr) {
	for _, a := range attrs {
		switch a.value.kind {
		case mapValue:
			flattenSettings(settings, prefix+a.name+".", a.value.attrs)
		case listValue:
			var items []string
			for _, item := range a.value.items {
				items = append(items, item.text)
			}
			settings[prefix+a.name] = strings.Join(items, ", ")
		default:
			settings[prefix+a.name] = a.value.text
		}
	}
}

// entityName returns the type and the key of the entity that a section defines.
func entityName(s section) string {
	b := newBuilder(Options{Elsewhere: true}, new(reporter))
	if e := checkSection(s, new(reporter)); e != nil {
		b.add(e)
	}
	i := slices.IndexFunc(entityTypes, func(t entityType) bool { return t.section == s.name })
	if added := entityTypes[i].diff(new(Config), b.config); len(added) > 0 {
		return strings.TrimSpace(s.name + " " + added[0].Name)
	}
	return s.name
}
