package config

import (
	"encoding/json"
	"maps"
	"slices"
	"strings"
	"unicode"

	"sluice/amqp"
	"sluice/amqp/encoding"
)

// terminus reads and checks the capabilities, durability and filters that an auto-link requests for the source or target at
// the broker.
func (b *builder) terminus(e *entity, a *AutoLink) {
	a.Capabilities = strings.Join(e.list("capabilities"), ",")
	if a.Capabilities != "" && !isSymbol(a.Capabilities) {
		b.mistake(e.posOf("capabilities"), "capabilities must be ASCII names, such as queue or topic")
	}
	if a.Durability == "none" {
		a.Durability = ""
	}
	g := e.get("filters")
	if g == nil || len(g.value.attrs) == 0 {
		return
	}
	if !a.In {
		b.mistake(g.pos, "filters apply only to messages from a broker; remove them, or set direction: in")
	}
	for _, f := range g.value.attrs {
		if descriptor, _ := splitFilter(f.name, f.value.plain()); descriptor == nil || !isSymbol(f.name) {
			b.mistake(f.pos, `the filter %s is malformed; write "DESCRIPTOR": VALUE, or "NAME": {"descriptor": NAME or CODE, "value": VALUE}, with ASCII names`, quoted(f.name))
		}
	}
	text, err := json.Marshal(g.value.plain())
	a.Filters = string(text)
	if err == nil {
		_, err = a.FilterSet()
	}
	if err != nil {
		b.mistake(g.pos, "the filters cannot be encoded (%v); use text, numbers, booleans, lists and maps", err)
	}
}

func isSymbol(s string) bool {
	return s != "" && !strings.ContainsFunc(s, func(r rune) bool { return r > unicode.MaxASCII })
}

// splitFilter returns the descriptor of a filter, a symbol or a code, and its value. The descriptor is
// nil if the filter is malformed.
func splitFilter(name string, v any) (descriptor, value any) {
	m, _ := v.(map[string]any)
	given, explicit := m["descriptor"]
	if !explicit {
		return amqp.Symbol(name), v
	}
	if value, ok := m["value"]; ok && len(m) == 2 {
		if code, ok := given.(int64); ok && code >= 0 {
			return uint64(code), value
		}
		if text, _ := given.(string); isSymbol(text) {
			return amqp.Symbol(text), value
		}
	}
	return nil, nil
}

// FilterMap returns the filters as they were written, or nil if there are none.
func (a *AutoLink) FilterMap() (filters map[string]any) {
	j := jsonParser{src: newSource("", a.Filters), report: new(reporter), end: len(a.Filters)}
	if v, ok := j.value(0); ok {
		filters, _ = v.plain().(map[string]any)
	}
	return filters
}

// FilterSet returns the filters as an encoded filter-set (§3.5.8), or nil if there are none.
func (a *AutoLink) FilterSet() ([]byte, error) {
	filters := a.FilterMap()
	if len(filters) == 0 {
		return nil, nil
	}
	var set encoding.Map
	for _, name := range slices.Sorted(maps.Keys(filters)) {
		descriptor, v := splitFilter(name, filters[name])
		// The keys of a properties filter are field names, and so symbols. All others are strings.
		symbols := descriptor == amqp.Symbol("amqp:properties-filter") || descriptor == uint64(0x173)
		set = append(set, encoding.MapEntry{Key: amqp.Symbol(name), Value: encoding.Described{Descriptor: descriptor, Value: filterValue(v, symbols)}})
	}
	return encoding.AppendAny(nil, set)
}

func filterValue(v any, symbols bool) any {
	switch v := v.(type) {
	case []any:
		for i := range v {
			v[i] = filterValue(v[i], false)
		}
	case map[string]any:
		m := make(encoding.Map, len(v))
		for i, k := range slices.Sorted(maps.Keys(v)) {
			m[i].Key, m[i].Value = k, filterValue(v[k], false)
			if symbols {
				m[i].Key = amqp.Symbol(k)
			}
		}
		return m
	}
	return v
}
