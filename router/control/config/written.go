package config

import (
	"encoding/json"
	"fmt"
	"regexp"
	"strings"
	"unicode"
	"unicode/utf16"
	"unicode/utf8"

	"sluice/router/control/schema"
)

// A Written is a section as a file has it, before anything is checked.
type Written struct {
	Name     string // today's, if there is such a section
	Pos      Position
	Settings []Setting
}

// A Setting is an attribute as a file has it. Maps have no value here.
type Setting struct {
	Name  string // today's, if there is such an attribute
	Value string
	Pos   Position
}

// Get returns a setting, or nil.
func (w *Written) Get(name string) *Setting {
	for i := range w.Settings {
		if w.Settings[i].Name == name {
			return &w.Settings[i]
		}
	}
	return nil
}

// Sections returns what a file says, as far as it can be read. The name of the file decides on the syntax.
func Sections(file, text string) []Written {
	var all []Written
	for _, s := range parseText(file, text, new(reporter)) {
		w := Written{Name: s.name, Pos: s.pos}
		e := schema.ByFileName(schema.CamelCase(s.name))
		if e != nil {
			w.Name = e.FileName()
		}
		for _, a := range s.attrs {
			set := Setting{Name: a.name, Value: a.value.text, Pos: a.pos}
			if e != nil {
				if known := e.Attribute(schema.CamelCase(a.name)); known != nil {
					set.Name = known.Name
				}
			}
			w.Settings = append(w.Settings, set)
		}
		all = append(all, w)
	}
	return all
}

// ConfText returns a file in the .conf syntax, whichever it has.
func ConfText(file, text string) (string, Problems) {
	r := new(reporter)
	sections := parseText(file, text, r)
	for _, s := range sections {
		for _, a := range s.attrs {
			checkItems(a.name, a.value, r) // a list becomes one text
		}
	}
	if len(r.mistakes) > 0 {
		return "", r.mistakes
	}
	var b strings.Builder
	for _, s := range sections {
		if s.none {
			continue
		}
		if b.Len() > 0 {
			b.WriteByte('\n')
		}
		b.WriteString(s.name + " {\n")
		for _, a := range s.attrs {
			if a.value.kind != nullValue {
				b.WriteString("    " + a.name + ": " + confValue(a.value) + "\n")
			} else if a.value.text == "" || !nullable(s.name, a.name) { // a forgotten value stays a mistake
				b.WriteString("    " + a.name + ":\n")
			}
		}
		b.WriteString("}\n")
	}
	return b.String(), nil
}

// nullable reports whether null selects an attribute's default.
func nullable(section, name string) bool {
	e := schema.ByFileName(schema.CamelCase(section))
	if e == nil {
		return false
	}
	a := e.Attribute(schema.CamelCase(name))
	return a != nil && !needsValue(e, a)
}

// confValue writes a value for a line of the .conf syntax.
func confValue(v value) string {
	switch v.kind {
	case mapValue:
		text, err := json.MarshalIndent(v.asWritten(), "    ", "    ")
		if err != nil {
			panic("BUG: a value cannot be written: " + err.Error())
		}
		return string(text)
	case listValue:
		items := make([]string, len(v.items))
		for i := range v.items {
			items[i] = v.items[i].text
		}
		return confValue(value{kind: textValue, text: strings.Join(items, ", ")})
	}
	if v.text == "" || trimLeft(trimRight(v.text)) != v.text || strings.ContainsAny(v.text, "#\"\\{}\r\n\t;'") {
		return jsonText(v.text)
	}
	return v.text
}

// asWritten is like plain, but numbers keep their spelling: a user named 1.10 must not become 1.1.
func (v value) asWritten() any {
	switch {
	case v.kind == numberValue && json.Valid([]byte(v.text)):
		return json.Number(v.text)
	case v.kind == listValue:
		list := make([]any, len(v.items))
		for i, item := range v.items {
			list[i] = item.asWritten()
		}
		return list
	case v.kind == mapValue:
		m := make(map[string]any, len(v.attrs))
		for _, a := range v.attrs {
			m[a.name] = a.value.asWritten()
		}
		return m
	}
	return v.plain()
}

// Quote returns text as a value in double quotes that a file reads back unchanged: it names no
// environment variable. It has no invisible characters or runs of spaces, so it survives being shown.
func Quote(text string) string {
	text = environmentVariable.ReplaceAllString(text, "$$$0")
	quoted := []byte{'"'}
	for i, c := range text {
		switch _, size := utf8.DecodeRuneInString(text[i:]); {
		case c == '"' || c == '\\':
			quoted = append(quoted, '\\', byte(c))
		case !unicode.IsPrint(c) || c == ' ' && strings.HasSuffix(text[:i], " "):
			for _, unit := range utf16.AppendRune(nil, c) {
				quoted = fmt.Appendf(quoted, `\u%04x`, unit)
			}
		default:
			quoted = append(quoted, text[i:i+size]...) // a path need not be UTF-8
		}
	}
	return string(append(quoted, '"'))
}

// example returns text as a value in advice, with quotes unless it is one plain word.
func example(text string) string {
	if plainWord.MatchString(text) {
		return text
	}
	return Quote(text)
}

var plainWord = regexp.MustCompile(`^[\w.:-]+$`)

func jsonText(text string) string {
	var b strings.Builder
	e := json.NewEncoder(&b)
	e.SetEscapeHTML(false)
	if err := e.Encode(text); err != nil {
		panic("BUG: a text cannot be written: " + err.Error())
	}
	return strings.TrimSuffix(b.String(), "\n")
}

// LoadAs is Load of one file that would have another text. With Options.Migrating, it may be a file for "sluice mesh apply".
func LoadAs(path, text string, opts Options) (*Config, Problems) {
	r := new(reporter)
	sections := expand(parseText(path, text, r), r)
	if opts.Migrating != 0 && onlyForMesh(sections) {
		return loadMeshAlone(path, sections, r)
	}
	return assemble(sections, opts, r)
}
