package guards

import (
	"fmt"
	"math"
	"reflect"
	"slices"
	"strings"
	"time"

	"sluice/router/control/config"
)

// An edit gives one field of a configuration another value.
type edit struct {
	path  string // such as Listeners.0.Limits.MaxFrameSize
	value string // describes the new value
	apply func(*config.Config)
}

func (e edit) String() string { return e.path + "=" + e.value }

// editsOf returns edits for all exported fields of c, including the fields of its entities.
func editsOf(c *config.Config) []edit {
	return editsBelow("", reflect.ValueOf(c).Elem(), func(c *config.Config) reflect.Value { return reflect.ValueOf(c).Elem() })
}

// unedited are the fields that only describe a configuration, and ShutdownDelay, for which Close would rightly wait.
var unedited = []string{"Pos", "Warnings", "ShutdownDelay"}

// editsBelow returns the edits of v and of its parts. The function locate finds v in another copy of the configuration.
func editsBelow(path string, v reflect.Value, locate func(*config.Config) reflect.Value) (edits []edit) {
	for _, other := range otherValues(v) {
		if reflect.DeepEqual(other.Interface(), v.Interface()) {
			continue
		}
		value := "zero"
		if !other.IsZero() {
			value = describe(other)
		}
		edits = append(edits, edit{path, value, func(c *config.Config) { locate(c).Set(other) }})
	}
	join := func(part any) string { return strings.TrimPrefix(fmt.Sprint(path, ".", part), ".") }
	switch v.Kind() {
	case reflect.Struct:
		for f, part := range v.Fields() {
			if f.IsExported() && !slices.Contains(unedited, f.Name) {
				edits = append(edits, editsBelow(join(f.Name), part, func(c *config.Config) reflect.Value { return locate(c).FieldByIndex(f.Index) })...)
			}
		}
	case reflect.Slice:
		for i := range v.Len() {
			edits = append(edits, editsBelow(join(i), v.Index(i), func(c *config.Config) reflect.Value { return locate(c).Index(i) })...)
		}
	}
	return edits
}

// constants are the valid values of the types that have few.
var constants = map[reflect.Type][]any{
	reflect.TypeFor[config.Mode]():         {config.Standalone, config.Interior, config.EdgeMode},
	reflect.TypeFor[config.Role]():         {config.RoleNormal, config.RoleRouteContainer, config.RoleInterRouter, config.RoleEdge},
	reflect.TypeFor[config.Distribution](): {config.Balanced, config.Closest, config.Multicast, config.Topic, config.Unavailable},
	reflect.TypeFor[config.Strip]():        {config.StripIn, config.StripOut, config.StripNone},
}

// otherValues returns values that a program could give a field in place of v: the zero value, extremes and typical mistakes.
func otherValues(v reflect.Value) []reflect.Value {
	values := []reflect.Value{reflect.Zero(v.Type())}
	add := func(list ...any) {
		for _, x := range list {
			values = append(values, reflect.ValueOf(x).Convert(v.Type()))
		}
	}
	add(constants[v.Type()]...)
	switch {
	case v.Type() == reflect.TypeFor[time.Duration]():
		add(-time.Second, 30, time.Second, math.MaxInt64) // 30 is meant as seconds, but means nanoseconds
	case v.Kind() == reflect.Bool:
		add(true)
	case v.CanInt():
		add(-1, 1, 100, int64(math.MaxInt32), int64(math.MaxInt64))
	case v.CanUint():
		add(1, 100, uint64(math.MaxUint64))
	case v.Kind() == reflect.String:
		add("192.0.2.1")                                                     // valid as a name, a file and a host, and needs no lookup
		if text := v.String(); text != "" && !strings.HasPrefix(text, "/") { // a path would differ from run to run
			add(swapCase(text))
		}
	case v.Kind() == reflect.Slice:
		values = append(values, reflect.MakeSlice(v.Type(), 0, 0), reflect.MakeSlice(v.Type(), 1, 1))
	case v.Kind() == reflect.Pointer:
		values = append(values, reflect.New(v.Type().Elem()))
	case v.Type() == reflect.TypeFor[map[string]any]():
		add(map[string]any{"key": struct{}{}})
	}
	return values
}

func swapCase(text string) string {
	if lower := strings.ToLower(text); lower != text {
		return lower
	}
	return strings.ToUpper(text)
}

// describe returns a value as part of a test's name.
func describe(v reflect.Value) string {
	switch {
	case v.Kind() == reflect.Slice:
		return fmt.Sprint(v.Len(), "_empty_elements")
	case v.Kind() == reflect.Pointer, v.Kind() == reflect.Map:
		return "other"
	case v.CanUint():
		return fmt.Sprint(v.Uint())
	}
	return strings.ReplaceAll(fmt.Sprint(v), "/", "_")
}
