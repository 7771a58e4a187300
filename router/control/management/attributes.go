package management

import (
	"fmt"
	"math"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"sluice/amqp"
	"sluice/amqp/encoding"
	"sluice/router/control/config"
	"sluice/router/control/logging"
	"sluice/router/control/schema"
)

// attributes are what a CREATE or UPDATE gives, by current name, with values as
// JSON has them.
type attributes map[string]any

// given reads the attributes of a request's body. Names and values are checked
// against the schema as far as that can be done one by one.
func given(e *schema.Entity, body encoding.Map) (attributes, error) {
	list := make(attributes, len(body))
	spelled := make(map[string]string)
	for _, m := range body {
		name, ok := text(m.Key)
		if !ok {
			return nil, badRequest("Names of attributes must be strings")
		}
		if name == "" && m.Value == nil { // qdmanage makes it of a blank at the end of a line
			continue
		}
		a := e.Attribute(name)
		if a != nil && a.Type == schema.CoreOnly {
			a = synonym(e, name)
		}
		if a == nil {
			return nil, badRequest("Unknown attribute '%s' for '%s'%s", brief(name), e.FullName(), nearest(name, e))
		}
		if other, twice := spelled[a.Name]; twice {
			return nil, badRequest("Both '%s' and '%s' cannot be specified for entity '%s'", brief(other), brief(name), e.FileName())
		}
		spelled[a.Name] = name
		v, err := coerce(a, m.Value)
		if err != nil {
			return nil, err
		}
		list[a.Name] = v
	}
	return list, nil
}

// synonym returns the attribute that a request means by another name. Qpid Dispatch has two
// management agents, which give one attribute of addresses different names.
func synonym(e *schema.Entity, name string) *schema.Attribute {
	if e.Name == "router.config.address" && name == "fallback" {
		return e.Attribute("enableFallback")
	}
	return nil
}

func nearest(name string, e *schema.Entity) string {
	if s := schema.Nearest(name, e.Settable()); s != "" {
		return fmt.Sprintf("; did you mean '%s'?", s)
	}
	return ""
}

// wholeNumber returns the value of an integer, or of a floating-point number that is exactly one. Programs that have only one
// kind of number write 1048576.0.
func wholeNumber(v any) (int64, bool) {
	switch v.(type) {
	case float32, float64:
		f := reflect.ValueOf(v).Float()
		return int64(f), f == math.Trunc(f) && math.Abs(f) <= 1<<53
	}
	return encoding.Integer(v)
}

// coerce turns a value into what the attribute's type demands, as configuration
// files do.
func coerce(a *schema.Attribute, v any) (any, error) {
	if v == nil {
		return nil, nil
	}
	n, isNumber := wholeNumber(v)
	s, isText := text(v)
	b, isBool := v.(bool)
	switch a.Type {
	case schema.Boolean:
		switch {
		case isBool:
			return b, nil
		case isNumber:
			return n != 0, nil
		case isText:
			if yes, ok := schema.ParseBoolean(s); ok {
				return yes, nil
			}
		}
		return nil, badRequest("Invalid Boolean value '%v'. The attribute '%s' must be yes or no", brief(fmt.Sprint(v)), a.Name)
	case schema.Integer, schema.Bytes:
		switch {
		case isNumber:
			return n, nil
		case isText && a.Type == schema.Bytes:
			if n, err := schema.ParseBytes(s); err == nil {
				return n, nil
			}
			if a.Own() {
				return s, nil // config explains the suffixes
			}
		case isText:
			if n, err := strconv.ParseInt(strings.TrimSpace(s), 10, 64); err == nil {
				return n, nil
			}
		}
		if f, ok := v.(float64); ok {
			written := brief(strconv.FormatFloat(f, 'f', -1, 64))
			if f == math.Trunc(f) {
				return nil, badRequest("The attribute '%s' is %s, which is too large for an exact floating-point number; give it as an integer", a.Name, written)
			}
			return nil, badRequest("The attribute '%s' must be an integer, but is %s", a.Name, written)
		}
		return nil, badRequest("invalid literal for int() with base 10: '%s'. The attribute '%s' must be an integer", brief(fmt.Sprint(v)), a.Name)
	case schema.Enum:
		if isBool {
			s, isText = map[bool]string{true: "yes", false: "no"}[b], true
		}
		if isNumber && n >= 0 && n < int64(len(a.Enum)) {
			return a.Enum[n], nil
		}
		for _, tag := range a.Enum {
			if isText && s == tag {
				return s, nil
			}
		}
		return nil, badRequest("Invalid value for enum%s: '%s'. The attribute '%s' must have one of the values in brackets", quotedList(a.Enum), brief(fmt.Sprint(v)), a.Name)
	case schema.Map, schema.Properties, schema.List:
		return plain(a.Name, v)
	}
	switch {
	case isText:
		return s, nil
	case isNumber:
		return strconv.FormatInt(n, 10), nil
	case isBool:
		return strconv.FormatBool(b), nil
	}
	return nil, badRequest("'%s' must be a string", a.Name)
}

// plain turns the value of an attribute into one that JSON has.
func plain(name string, v any) (any, error) {
	switch v := v.(type) {
	case nil, bool, string:
		return v, nil
	case float32, float64:
		if f := reflect.ValueOf(v).Float(); !math.IsNaN(f) && !math.IsInf(f, 0) {
			return v, nil
		}
	case amqp.Symbol:
		return string(v), nil
	case []any:
		list := make([]any, len(v))
		for i, e := range v {
			var err error
			if list[i], err = plain(name, e); err != nil {
				return nil, err
			}
		}
		return list, nil
	case encoding.Map:
		m := make(map[string]any, len(v))
		for _, e := range v {
			key, ok := text(e.Key)
			if !ok {
				return nil, badRequest("Property keys must be ASCII encoded: a key in the attribute '%s' is not a string", name)
			}
			p, err := plain(name, e.Value)
			if err != nil {
				return nil, err
			}
			m[key] = p
		}
		return m, nil
	}
	if n, ok := encoding.Integer(v); ok {
		return n, nil
	}
	return nil, badRequest("The attribute '%s' has a value of a type that JSON does not have; use strings, numbers, Booleans, lists and maps", name)
}

// creatable refuses what may not be given when an entity is made, and takes name
// and type, which the request has as properties too.
func creatable(e *schema.Entity, a attributes, name string) (string, error) {
	for n := range a {
		if n == "name" || n == "type" {
			continue
		}
		if attr := e.Attribute(n); attr != nil && !attr.Create && !attr.Own() || n == "identity" {
			return "", badRequest("Cannot set attribute '%s' in CREATE", n)
		}
	}
	if v, ok := a["name"].(string); ok {
		if name != "" && v != name {
			return "", badRequest("Conflicting values for 'name': it is '%s' in the application properties, and '%s' in the body", brief(name), brief(v))
		}
		name = v
	}
	if v, ok := a["type"].(string); ok && schema.ByName(v) != e {
		return "", badRequest("Conflicting values for 'type': it is '%s' in the application properties, and '%s' in the body", e.FullName(), brief(v))
	}
	delete(a, "type")
	delete(a, "name")
	for n, v := range a {
		if v == nil {
			delete(a, n)
		}
	}
	for _, attr := range e.Attributes {
		if attr.Required && attr.Name != "type" && a[attr.Name] == nil {
			return "", badRequest("Missing required attribute '%s'", attr.Name)
		}
	}
	if name != "" {
		a["name"] = name
	}
	return name, nil
}

// dependencies returns the sections that an entity is checked against: the router, and what it refers to.
func (d *Desk) dependencies(a attributes) (sections []config.Section, err error) {
	add := func(name string, values map[string]any) {
		sections = append(sections, config.Section{Name: name, Values: values})
	}
	self := d.router.Self()
	router := map[string]any{"id": self.ID, "mode": self.Mode}
	hasName := self.SASLConfigName != "" && self.SASLConfigName != schema.ByName("router").Attribute("saslConfigName").Default
	if self.SASLConfigDir != "" || hasName { // which listeners find their users by
		router["saslConfigDir"], router["saslConfigName"] = self.SASLConfigDir, self.SASLConfigName
	}
	add("router", router)
	if name, _ := a["proxyProfile"].(string); name != "" {
		p, ok := d.proxyProfile(name)
		if !ok {
			return nil, badRequest("there is no proxyProfile named '%s'", brief(name))
		}
		p.Password, p.SSLProfile = "", "" // already resolved and checked
		add("proxyProfile", config.Values("proxyProfile", &p))
	}
	for _, ref := range slices.Compact([]any{a["sslProfile"], a["tunnelSslProfile"]}) {
		name, _ := ref.(string)
		if name == "" {
			continue
		}
		p, ok := d.router.SSLProfile(name)
		if !ok {
			return nil, badRequest("there is no sslProfile named '%s'", brief(name))
		}
		add("sslProfile", config.Values("sslProfile", &p))
	}
	if name, _ := a["saslPlugin"].(string); name != "" {
		s, ok := d.router.AuthService(name)
		if !ok {
			return nil, badRequest("there is no authServicePlugin named '%s'", brief(name))
		}
		s.SSLProfile = "" // which has been checked
		add("authServicePlugin", config.Values("authServicePlugin", &s))
	}
	if name, _ := a["exchangeName"].(string); name != "" {
		if x, ok := finder(d, "exchange", "name", func(x *Exchange) string { return x.Name })(name); ok {
			add("exchange", config.Values("exchange", &x.Exchange))
		}
	}
	return sections, nil
}

// load has package config build and check an entity. Warnings about it are logged and kept for the reply.
func (d *Desk) load(section string, a attributes) (*config.Config, error) {
	sections, err := d.dependencies(a)
	if err != nil {
		return nil, err
	}
	sections = append(sections, config.Section{Name: section, Values: a})
	// These types name no files, so the router's Cyrus SASL files need not be read for them.
	noFiles := slices.Contains([]string{"address", "linkRoute", "autoLink", "exchange", "binding"}, section)
	c, problems := config.LoadValues(sections, config.Options{Part: true, Elsewhere: noFiles})
	for _, p := range problems {
		if !p.Warning {
			return nil, badRequest("%s", p.Message())
		}
	}
	log := d.router.Logs().Logger(logging.Agent)
	for _, p := range c.Warnings {
		if p.Pos.Line == len(sections) {
			d.remarks = append(d.remarks, p.Message())
			log.Warn().Str("entity", section).Msg("CREATE: " + p.Message())
		}
	}
	return c, nil
}

func quotedList(list []string) string { return "['" + strings.Join(list, "', '") + "']" }
