package config

import (
	"fmt"
	"math"
	"strings"

	"sluice/router/control/schema"
)

// entity is a section whose names and values the schema has accepted.
type entity struct {
	schema *schema.Entity
	pos    Position
	given  map[string]*given // by current name
	empty  bool              // it has no attributes, not even unknown ones
}

// given is an attribute that the file gives.
type given struct {
	attr  *schema.Attribute
	pos   Position // of the name
	value value
	bad   bool // a mistake was reported; reading it gives the default

	text string
	num  int64
	yes  bool
}

// checkSection checks a section against the schema. The result is nil if there
// is no such entity.
func checkSection(s section, r *reporter) *entity {
	e := schema.ByFileName(s.name)
	if e == nil {
		e = schema.ByFileName(schema.CamelCase(s.name))
	}
	if e == nil {
		if op := schema.ByName(s.name); op != nil && op.Kind == schema.Operational {
			r.mistake(s.pos, "a configuration cannot have a section %s, because the router makes such entities itself; remove it", quoted(s.name))
			return nil
		}
		if e = unknownSection(s, r); e == nil {
			return nil
		}
	}
	if s.none {
		return nil
	}
	if e.Support == schema.Never { // whatever it says
		r.needless(s.pos, "the section %s has no effect; remove it", quoted(e.FileName()))
		return nil
	}
	ent := &entity{schema: e, pos: s.pos, given: map[string]*given{}, empty: len(s.attrs) == 0}
	checkAttributes(ent, e, s.attrs, r)
	if e.Support == schema.Later {
		r.differs(s.pos, "%s has no effect, because it is not supported yet", e.FileName())
	}
	return ent
}

func checkAttributes(ent *entity, e *schema.Entity, attrs []attr, r *reporter) {
	spelled := map[string]attr{} // by current name, as the file spells it
	for _, a := range attrs {
		if r.full() {
			break
		}
		sa := e.Attribute(a.name)
		if sa == nil {
			sa = e.Attribute(schema.CamelCase(a.name))
		}
		switch {
		case sa == nil:
			unknownAttribute(a, e, r)
			continue
		case sa.Name == "identity" || sa.Name == "type":
			r.mistake(a.pos, "the router sets %s itself; remove it", sa.Name)
			continue
		case !sa.Settable():
			r.needless(a.pos, "the attribute %s has no effect, because only the router sets it; remove it", sa.Name)
			continue
		}
		if other, twice := spelled[sa.Name]; twice {
			if schema.CamelCase(other.name) != schema.CamelCase(a.name) {
				r.mistake(a.pos, "%s and %s, on line %d, are names of the same attribute; use only %s",
					a.name, other.name, other.pos.Line, sa.Name)
				continue
			}
			r.add(Problem{Pos: a.pos, Warning: true, Repair: &Repair{Pos: other.pos, Why: sa.Name + " is given again below; the router uses the value there"},
				Text: fmt.Sprintf("%s is given twice; the router ignores the value on line %d", sa.Name, other.pos.Line)})
		}
		spelled[sa.Name] = a
		if isOldName(sa, a.name) {
			r.add(Problem{Pos: a.pos, Warning: true, Repair: &Repair{Pos: a.pos, Rename: sa.Name},
				Text: fmt.Sprintf("attribute %s of %s is deprecated; use %s instead", a.name, e.FileName(), sa.Name)})
		}
		if a.value.kind == nullValue && !needsValue(e, sa) {
			if a.value.text == "" { // unlike a written null, it may have been forgotten
				r.warn(a.pos, "%s has no value, so the router uses the default; give it one, or remove it", sa.Name)
			}
			delete(ent.given, sa.Name)
			continue
		}
		g := &given{attr: sa, pos: a.pos, value: a.value}
		g.bad = !g.parse(r)
		ent.given[sa.Name] = g
		if !g.bad {
			g.warnNoEffect(r)
		}
	}
	for _, a := range e.Attributes {
		// The type is required of every entity, but it is the section's name. Groups may leave out users
		// and remoteHosts, although the schema of Qpid Dispatch requires them.
		if a.Required && a.Name != "type" && e.Kind != schema.Nested && ent.given[a.Name] == nil {
			r.missing(ent.pos, e.FileName(), a.Name+choices(a), len(attrs) == 0)
		}
	}
}

func isOldName(a *schema.Attribute, name string) bool {
	camel := schema.CamelCase(name)
	for _, old := range a.OldNames {
		if old == name || old == camel {
			return true
		}
	}
	return false
}

// needsText are the attributes where "", as an unset template variable leaves it, would lift a
// restriction or name nothing. Other text attributes take it to mean none.
var needsText = map[string]bool{
	"sslProfile": true, "saslPlugin": true, "oauthProvider": true, "exchangeName": true, "policyVhost": true, "saslUsersFile": true,
	"saslMechanisms": true, "algorithms": true, "caCertFile": true, "crlFile": true, "meshDir": true, "ciphers": true, "protocols": true,
	"proxyProfile": true, "tunnelSslProfile": true,
}

// needsValue reports whether null is an error, because the default may lift a restriction.
func needsValue(e *schema.Entity, a *schema.Attribute) bool {
	switch a.Name {
	case "authenticatePeer", "requireEncryption", "requireSsl", "multiTenant", "peerIds", "behindProxy", "proxyProtocolFrom",
		"managementFileAccess", "saslConfigDir", "saslConfigName", "uidFormat", "closeOutdated", "userClaim", "policyDir", "defaultVhost":
		return true
	case "host":
		return e.Name == "listener"
	}
	inPolicy := e.Name == "policy" || e.Name == "vhost" || e.Name == "vhostUserGroupSettings"
	return needsText[a.Name] || inPolicy && (a.Type == schema.Boolean || a.Type == schema.Integer || a.Type == schema.Bytes)
}

// parse turns the value into what the attribute's type demands. It reports a
// mistake and false if that cannot be done.
func (g *given) parse(r *reporter) bool {
	a, v := g.attr, g.value
	switch {
	case v.unresolved:
		return false
	case v.kind == nullValue:
		r.mistake(g.pos, "%s has no value; give it one, or remove it to use the default", a.Name)
		return false
	case v.kind == textValue && needsText[a.Name] && strings.Trim(v.text, " \t,") == "":
		r.mistake(v.pos, "%s must not be empty; give it a value, or remove it", a.Name)
		return false
	}
	if a.Type == schema.Map || a.Type == schema.Properties {
		if v.kind != mapValue {
			return g.wrong("", r)
		}
		return a.Type == schema.Map || g.checkProperties(r)
	}
	if v.kind == mapValue || v.kind == listValue && !takesList(a) {
		return g.wrong("", r)
	}
	if v.kind == listValue {
		return checkItems(a.Name, v, r)
	}
	g.text = v.text
	switch a.Type {
	case schema.Integer:
		n, ok := parseInteger(v.text)
		return g.inRange(n, ok, r)
	case schema.Bytes:
		n, err := schema.ParseBytes(v.text)
		return g.inRange(n, err == nil, r)
	case schema.Boolean:
		yes, ok := schema.ParseBoolean(v.text)
		if n, isInt := parseInteger(v.text); v.kind == numberValue && isInt {
			yes, ok = n != 0, true
		}
		if !ok {
			near := schema.Nearest(v.text, []string{"yes", "no", "true", "false", "on", "off"})
			if near == "" || schema.Distance(v.text, near) > 1 {
				return g.wrong("", r)
			}
			if yes, _ = schema.ParseBoolean(near); yes {
				return g.wrong("yes", r)
			}
			return g.wrong("no", r)
		}
		g.yes = yes
	case schema.Enum:
		return g.parseEnum(r)
	}
	return true
}

// itemRemedies are for the kinds of values that a list of names cannot hold.
var itemRemedies = map[valueKind]string{
	listValue: "write its items directly into the outer list",
	mapValue:  "put it in quotes if it is a name with a colon or braces",
	nullValue: "remove it, or put it in quotes if it is a name",
}

func checkItems(name string, list value, r *reporter) bool {
	ok := true
	for i, item := range list.items {
		if remedy := itemRemedies[item.kind]; remedy != "" {
			r.mistake(item.pos, "item %d of %s must be text, but is %s; %s", i+1, name, item.kind, remedy)
			ok = false
		}
	}
	return ok
}

func (g *given) parseEnum(r *reporter) bool {
	v := g.value
	// YAML and JSON tools write the tag "no" as false.
	if v.kind == booleanValue && strings.EqualFold(v.text, "false") {
		g.text = "no"
	}
	for _, tag := range g.attr.Enum {
		if tag == g.text {
			return true
		}
	}
	if n, ok := parseInteger(v.text); ok && n >= 0 && n < int64(len(g.attr.Enum)) {
		g.text = g.attr.Enum[n]
		return true
	}
	if reason := unsupportedRoles[g.text]; reason != "" && g.attr.Name == "role" {
		r.mistake(v.pos, "role %s is not supported, because %s", g.text, reason) // no repair: without its role, a listener admits clients
		return false
	}
	near := schema.Nearest(v.text, g.attr.Enum)
	if len(g.attr.Enum) <= mostChoices {
		return g.wrong(near, r)
	}
	all := ""
	if near == "" {
		all = choices(g.attr)
	}
	r.invalid(v.pos, "one of "+strings.Join(g.attr.Enum, ", "), near, "there is no %s %s%s", g.attr.Name, quoted(v.text), all)
	return false
}

// mostChoices is how many values an attribute may have to be listed in a message.
const mostChoices = 6

// choices says what values an attribute of type Enum has, or where they are listed.
func choices(a *schema.Attribute) string {
	switch {
	case a.Type != schema.Enum:
		return ""
	case len(a.Enum) <= mostChoices:
		return "; use " + either(a.Enum)
	}
	return fmt.Sprintf("; \"sluice explain %s.%s\" lists its values", a.Entity, a.Name)
}

func (g *given) inRange(n int64, isNumber bool, r *reporter) bool {
	if !isNumber || n < g.attr.Min || n > g.attr.Max {
		return g.wrong("", r)
	}
	g.num = n
	return true
}

// wrong reports a value that the attribute cannot have. Near is the nearest that it can have, or empty.
func (g *given) wrong(near string, r *reporter) bool {
	is := g.value.kind.String()
	if g.value.text != "" || g.value.kind == textValue {
		is = quoted(g.value.text) + notReplaced(g.value.text)
	}
	r.invalid(g.value.pos, typeWords(g.attr), near, "%s must be %s, but is %s", g.attr.Name, typeWords(g.attr), is)
	return false
}

// typeWords says what values an attribute takes.
func typeWords(a *schema.Attribute) string {
	switch a.Type {
	case schema.Integer:
		return "an integer" + rangeWords(a, func(n int64) string { return fmt.Sprint(n) })
	case schema.Bytes:
		if a.Min == 0 && a.Max >= 1<<40 {
			return "a size such as 65536, 64Ki or 1Gi"
		}
		return "a size" + rangeWords(a, schema.FormatBytes)
	case schema.Boolean:
		return "yes or no"
	case schema.Enum:
		return either(a.Enum)
	case schema.Map, schema.Properties:
		return `a map such as {"NAME": "VALUE"}`
	}
	return "text"
}

func rangeWords(a *schema.Attribute, format func(int64) string) string {
	if a.Max != math.MaxInt64 {
		return fmt.Sprintf(" from %s to %s", format(a.Min), format(a.Max))
	}
	return " of at least " + format(a.Min)
}

// checkProperties checks the keys of a map of AMQP properties.
func (g *given) checkProperties(r *reporter) bool {
	ok := true
	for _, p := range g.value.attrs {
		for i := 0; i < len(p.name); i++ {
			if p.name[i] >= 0x80 {
				r.mistake(p.pos, "the name %s in %s must have only ASCII characters", quoted(p.name), g.attr.Name)
				ok = false
				break
			}
		}
		if reservedProperty(p.name) {
			r.mistake(p.pos, "the router sets %s in %s itself; use another name", quoted(p.name), g.attr.Name)
			ok = false
		}
	}
	return ok
}

// reservedProperty reports whether the router itself gives the property of the
// open frame a meaning.
func reservedProperty(key string) bool {
	switch key {
	case "product", "version", "failover-server-list", "network-host", "port", "scheme", "hostname":
		return true
	}
	return strings.HasPrefix(key, "qd.") || strings.HasPrefix(key, "x-opt-qd.")
}

// warnNoEffect warns of an attribute that is set to something other than its
// default but has no effect.
func (g *given) warnNoEffect(r *reporter) {
	if g.isDefault() {
		return
	}
	switch g.attr.Support {
	case schema.Later:
		r.differs(g.pos, "%s has no effect, because it is not supported yet", g.attr.Name)
	case schema.Never:
		r.needless(g.pos, "%s has no effect, because %s", g.attr.Name, g.attr.Doc)
	}
}

// isDefault reports whether the value is the same as none at all.
func (g *given) isDefault() bool {
	switch g.attr.Type {
	case schema.Boolean:
		yes, _ := schema.ParseBoolean(g.attr.Default)
		return g.yes == yes
	case schema.Integer, schema.Bytes:
		n, err := schema.ParseBytes(g.attr.Default)
		return err == nil && n == g.num
	case schema.Map, schema.Properties:
		return len(g.value.attrs) == 0
	}
	return g.text == g.attr.Default
}

// The getters return the value of an attribute, or its default. They panic for
// attributes that the schema lacks, which is a bug that any test finds.

func (e *entity) attr(name string) *schema.Attribute {
	a := e.schema.Attribute(name)
	if a == nil {
		panic("BUG: the schema has no " + e.schema.Name + "." + name)
	}
	return a
}

// get returns the attribute if it was given and is good.
func (e *entity) get(name string) *given {
	e.attr(name)
	if g := e.given[name]; g != nil && !g.bad {
		return g
	}
	return nil
}

// posOf returns where the value of an attribute stands, or the entity if it
// was not given.
func (e *entity) posOf(name string) Position {
	if g := e.given[name]; g != nil {
		return g.value.pos
	}
	return e.pos
}

func (e *entity) text(name string) string {
	if g := e.get(name); g != nil {
		return g.text
	}
	return e.attr(name).Default
}

func (e *entity) yes(name string) bool {
	if g := e.get(name); g != nil {
		return g.yes
	}
	yes, _ := schema.ParseBoolean(e.attr(name).Default)
	return yes
}

// num returns an integer or a number of bytes; 0 if there is neither a value nor a default.
func (e *entity) num(name string) int64 {
	if g := e.get(name); g != nil {
		return g.num
	}
	n, _ := schema.ParseBytes(e.attr(name).Default)
	return n
}
