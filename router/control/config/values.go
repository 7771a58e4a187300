package config

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strconv"

	"sluice/router/control/auth"
	"sluice/router/control/schema"
)

// A Section is an entity as Go values: strings, numbers, booleans, []any and map[string]any.
type Section struct {
	Name   string         // as in a file, such as listener
	Values map[string]any // by attribute; nil values count as not set
}

// Values returns the attributes that are set in an entity, as in Values("listener", &l). Numbers are
// int64, and passwords auth.Secret. It panics if files have no such section.
func Values[T any](section string, entity *T) map[string]any {
	v := reflect.ValueOf(entity).Elem()
	e := schema.ByFileName(section)
	values := make(map[string]any, len(e.Attributes))
	for _, f := range fieldsOf(e, v.Type()) {
		if x := f.get(v.FieldByIndex(f.index)); x != nil {
			values[f.attr.Name] = x
		}
	}
	if a, ok := any(entity).(*AutoLink); ok { // an AutoLink stores these attributes in another form
		values["direction"], values["durability"] = a.Direction(), cmp.Or(a.Durability, "none")
		if a.Filters != "" {
			values["filters"] = a.FilterMap()
		}
	}
	if a, ok := any(entity).(*Address); ok && a.WholeBytesOmitted() {
		delete(values, "wholeBytes")
	}
	return values
}

// LoadValues is like Load, but uses no files or environment variables. The line of each position is the number of its
// section, counted from 1.
func LoadValues(sections []Section, opts Options) (*Config, Problems) {
	parsed := make([]section, len(sections))
	for i, s := range sections {
		pos := Position{Line: i + 1}
		attrs := slices.DeleteFunc(valueOf(s.Values, pos).attrs, func(a attr) bool { return a.value.kind == nullValue })
		parsed[i] = section{name: s.Name, pos: pos, attrs: attrs}
	}
	return assemble(parsed, opts, new(reporter))
}

// valueOf is the inverse of value.plain.
func valueOf(x any, pos Position) value {
	v := value{kind: textValue, pos: pos}
	switch x := x.(type) {
	case nil:
		v.kind = nullValue
	case auth.Secret:
		v.text = x.Reveal()
	case bool:
		v.kind, v.text = booleanValue, fmt.Sprint(x)
	case int, int8, int16, int32, int64, uint, uint8, uint16, uint32, uint64, float32:
		v.kind, v.text = numberValue, fmt.Sprint(x)
	case json.Number:
		v.kind, v.text = numberValue, x.String()
	case float64: // without an exponent, since some clients send integers this way
		v.kind, v.text = numberValue, strconv.FormatFloat(x, 'f', -1, 64)
	case []any:
		v.kind = listValue
		for _, item := range x {
			v.items = append(v.items, valueOf(item, pos))
		}
	case map[string]any:
		v.kind = mapValue
		for _, name := range slices.Sorted(maps.Keys(x)) {
			v.attrs = append(v.attrs, attr{name: name, pos: pos, value: valueOf(x[name], pos)})
		}
	default:
		v.text = fmt.Sprint(x)
	}
	return v
}
