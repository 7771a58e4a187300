package config

import (
	"errors"
	"strconv"
	"strings"

	"sluice/router/control/files"
)

// parseYAML parses the .yaml syntax: a map from section names to attributes or
// to lists of attributes, or the lists of the .json syntax.
func parseYAML(src *source, r *reporter) (sections []section) {
	for _, w := range files.YAMLWarnings(src.text) {
		r.warn(Position{File: src.file, Line: w.Line, Column: w.Column}, "%s", w.Reason)
	}
	docs, err := files.ParseYAML(src.text)
	if err != nil {
		e := &files.YAMLError{Reason: err.Error()}
		errors.As(err, &e)
		r.mistake(Position{File: src.file, Line: e.Line, Column: e.Column}, "%s", e.Reason)
		return nil
	}
	for _, doc := range docs {
		sections = append(sections, sectionsOf(yamlValue(src.file, doc, &r.secrets), r)...)
	}
	return sections
}

var yamlKinds = [...]valueKind{
	files.YAMLNull: nullValue, files.YAMLText: textValue, files.YAMLBlockText: textValue, files.YAMLNumber: numberValue,
	files.YAMLBoolean: booleanValue, files.YAMLList: listValue, files.YAMLMap: mapValue,
}

func yamlValue(file string, y *files.YAMLValue, secrets *secretTracker) value {
	v := value{kind: yamlKinds[y.Kind], pos: Position{File: file, Line: y.Line, Column: y.Column}, text: y.Text}
	switch y.Kind {
	case files.YAMLBlockText:
		v.text = strings.TrimSuffix(v.text, "\n")
	case files.YAMLList:
		v.items = make([]value, len(y.Values))
		for i, item := range y.Values {
			v.items[i] = yamlValue(file, item, secrets)
		}
	case files.YAMLMap:
		v.attrs = make([]attr, len(y.Keys))
		for i := range y.Keys {
			key := yamlValue(file, y.Keys[i], secrets)
			if len(y.Values[i].Values) > 0 && key.pos.Column == 1 { // a section, and not the rest of a password
				secrets.afterSecret = false
			}
			secrets.noteName(key.text, key.pos, asWritten(y.Values[i]))
			v.attrs[i] = attr{name: key.text, pos: key.pos, value: yamlValue(file, y.Values[i], secrets)}
		}
	}
	return v
}

// asWritten returns the beginning of a value in the spelling that all syntaxes share.
func asWritten(y *files.YAMLValue) string {
	switch {
	case y.Kind == files.YAMLMap:
		return "{"
	case y.Kind == files.YAMLList:
		return "["
	case y.Quoted:
		return strconv.Quote(y.Text)
	}
	return y.Text
}
