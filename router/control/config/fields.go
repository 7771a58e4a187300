package config

import (
	"fmt"
	"math"
	"reflect"
	"slices"
	"strings"
	"sync"
	"time"

	"sluice/router/control/auth"
	"sluice/router/control/schema"
)

// A field binds an attribute to a struct field, for decoding, management and diff.
//
// A field holds the attribute of the same name, ignoring case and the suffixes Seconds and Bytes.
// The tag `attr:"NAME"` names another attribute, and `attr:"-"` marks a derived field. An option
// may follow a comma: "words" for a list separated by spaces, "omitzero" if 0 means not set,
// "address" if leading and trailing separators are ignored in comparisons.
type field struct {
	attr   *schema.Attribute
	index  []int
	option string
}

var fieldCache sync.Map // reflect.Type → []field

// fieldsOf returns the bound fields of t, the struct for entities of type e.
func fieldsOf(e *schema.Entity, t reflect.Type) []field {
	if cached, ok := fieldCache.Load(t); ok {
		return cached.([]field)
	}
	var fields []field
	for _, f := range reflect.VisibleFields(t) {
		name, option, _ := strings.Cut(f.Tag.Get("attr"), ",")
		names := []string{name}
		if name == "" {
			names = []string{f.Name, f.Name + "Seconds", f.Name + "Bytes"}
		}
		for _, a := range e.Attributes {
			if a.Settable() && slices.ContainsFunc(names, func(n string) bool { return strings.EqualFold(n, a.Name) }) {
				fields = append(fields, field{a, f.Index, option})
			}
		}
	}
	fieldCache.Store(t, fields)
	return fields
}

// decode returns initial with the attributes of e. A field keeps its initial value if the attribute
// has neither a value nor a default, or if it needs a parser of its own, which the caller runs.
func decode[T any](e *entity, initial T) T {
	v := reflect.ValueOf(&initial).Elem()
	for _, f := range fieldsOf(e.schema, v.Type()) {
		if f.attr.HasDefault || e.get(f.attr.Name) != nil {
			f.set(v.FieldByIndex(f.index), e)
		}
	}
	return initial
}

func (f field) set(v reflect.Value, e *entity) {
	name := f.attr.Name
	switch to := v.Addr().Interface().(type) {
	case *bool:
		*to = e.yes(name)
	case **bool:
		*to = new(e.yes(name))
	case *uint32:
		*to = uint32(min(e.num(name), math.MaxUint32))
	case *time.Duration:
		*to = time.Duration(e.num(name)) * time.Second
	case *map[string]any:
		*to = e.get(name).value.plain().(map[string]any)
	case *[]string:
		*to = e.list(name)
		if f.option == "words" {
			*to = words(e.text(name))
		}
	default:
		if f.numeric() {
			v.Set(reflect.ValueOf(e.num(name)).Convert(v.Type()))
		} else if v.Kind() == reflect.String {
			v.SetString(e.text(name))
		}
	}
}

func (f field) numeric() bool { return f.attr.Type == schema.Integer || f.attr.Type == schema.Bytes }

// get returns the value of the attribute, or nil if it is not set.
func (f field) get(v reflect.Value) any {
	optional := !f.attr.HasDefault && !f.attr.Required && !f.numeric() && v.Kind() != reflect.Bool
	if v.IsZero() && (optional || f.option == "omitzero") {
		return nil
	}
	if f.attr.Hidden {
		return auth.Secret(v.String())
	}
	switch x := reflect.Indirect(v).Interface().(type) {
	case bool, map[string]any:
		return x
	case time.Duration:
		return int64(x / time.Second)
	case []string:
		if f.option == "words" {
			return strings.Join(x, " ")
		}
		return strings.Join(x, ", ")
	default:
		if f.numeric() {
			return v.Convert(reflect.TypeFor[int64]()).Int()
		}
		return fmt.Sprint(x)
	}
}

// differences returns the names of the attributes in which two entities differ.
func differences[T any](e *schema.Entity, old, now *T) (names []string) {
	a := reflect.ValueOf(old).Elem()
	b := reflect.ValueOf(now).Elem()
	for _, f := range fieldsOf(e, a.Type()) {
		x := a.FieldByIndex(f.index)
		y := b.FieldByIndex(f.index)
		if f.option == "address" && strings.Trim(x.String(), "./") == strings.Trim(y.String(), "./") {
			continue
		}
		if equal := (x.Type().Comparable() && x.Equal(y)) || reflect.DeepEqual(x.Interface(), y.Interface()); !equal ||
			isFixed(old, f.attr.Name) != isFixed(now, f.attr.Name) {
			names = append(names, f.attr.Name)
		}
	}
	return names
}
