package config

import (
	"fmt"
	"net"
	"net/url"
	"regexp"
	"slices"
	"strings"

	"sluice/router/control/schema"
)

// What people write who know other programs, other releases, or another syntax,
// and what is to be told them.

// formerSections are sections of older releases, and what is there in their place.
var formerSections = map[string]string{
	"container": "router", "fixedAddress": "address", "fixed-address": "address",
	"linkRoutePattern": "linkRoute", "link-route-pattern": "linkRoute", "waypoint": "autoLink",
}

// formerAttributes are attributes of older releases, behind their section, and
// what is there in their place.
var formerAttributes = map[string]string{
	"listener.addr": "host", "connector.addr": "host", "listener.address": "host", "connector.address": "host",
	"router.routerId": "id", "router.containerName": "id", "router.name": "id",
	"address.fanout": "distribution: multicast", "address.bias": "distribution: closest or balanced",
	"listener.certDb": "sslProfile", "listener.certFile": "sslProfile", "listener.keyFile": "sslProfile", "listener.privateKeyFile": "sslProfile",
	"connector.certDb": "sslProfile", "connector.certFile": "sslProfile", "connector.keyFile": "sslProfile", "connector.privateKeyFile": "sslProfile",
	"listener.allowNoSasl": "authenticatePeer", "listener.requirePeerAuth": "authenticatePeer",
}

// renamed are those of formerAttributes whose values are still the same.
var renamed = map[string]bool{"host": true, "id": true}

// Reasons and remedies for unsupported features of Qpid Dispatch and skupper-router.
const (
	onlyAMQP     = "sluice carries only AMQP; use another program for other traffic"
	noFederation = "sluice cannot federate networks as skupper-router does; join the routers in one mesh"
	onlySkupper  = "it has a meaning only for skupper-router; remove it"
)

// unsupportedSections, unsupportedAttributes and unsupportedRoles give the reason for each name.
var (
	unsupportedSections = map[string]string{
		"tcpListener": onlyAMQP, "tcpConnector": onlyAMQP, "httpListener": onlyAMQP, "httpConnector": onlyAMQP, "listenerAddress": onlyAMQP,
		"network": noFederation, "site": onlySkupper,
	}
	unsupportedAttributes = map[string]string{
		"router.vanId": onlySkupper, "router.dataConnectionCount": onlySkupper, "router.unreachableHoldoffSeconds": onlySkupper,
		"router.dropTcpConnections": onlySkupper, "sslProfile.ordinal": onlySkupper, "sslProfile.oldestValidOrdinal": onlySkupper,
	}
	unsupportedRoles = map[string]string{
		"inter-network": noFederation + ", with role: inter-router",
		"inter-edge":    "sluice cannot join edge routers to each other as skupper-router does; connect each to an interior router, with role: edge",
	}
)

// unsupported returns the error for a section or attribute that another router has. Migration leaves it out.
func unsupported(pos Position, name, reason string) Problem {
	return Problem{Pos: pos, Repair: &Repair{Pos: pos}, Text: name + " is not supported, because " + reason}
}

// unknownSection reports a section with an unknown name. If its name is only
// misspelled, the section that was meant is returned.
func unknownSection(s section, r *reporter) *schema.Entity {
	if name := schema.CamelCase(s.name); unsupportedSections[name] != "" {
		r.add(unsupported(s.pos, name, unsupportedSections[name]))
		return nil
	}
	if s.name == userSection {
		r.mistake(s.pos, "a user section belongs in the file for \"sluice mesh apply\"; for the users of one router, set saslUsersFile in a listener. "+
			"To check a mesh's file, run \"sluice mesh apply FILE --dry-run\"")
		return nil
	}
	known := schema.FileNames()
	near := schema.Nearest(s.name, known)
	if former := formerSections[s.name]; former != "" {
		near = former
	}
	all := ""
	if near == "" {
		all = "; \"sluice explain\" lists all sections"
	}
	r.invalid(s.pos, "one of "+strings.Join(known, ", "), near, "there is no section %s%s", quoted(s.name), all)
	if near != "" && schema.Distance(s.name, near) <= 2 {
		return schema.ByFileName(near)
	}
	return nil
}

// unknownAttribute reports an attribute that a section does not have.
func unknownAttribute(a attr, e *schema.Entity, r *reporter) {
	if reason := unsupportedAttributes[e.FileName()+"."+schema.CamelCase(a.name)]; reason != "" {
		r.add(unsupported(a.pos, a.name, reason))
		return
	}
	known := e.Settable()
	near := schema.Nearest(a.name, known)
	if former := formerAttributes[e.FileName()+"."+schema.CamelCase(a.name)]; former != "" {
		near = former
	} else if i := slices.IndexFunc(known, func(name string) bool { return strings.EqualFold(name, "sasl"+schema.CamelCase(a.name)) }); i >= 0 {
		near = known[i]
	} else if owners := ownersOf(a.name); owners != nil && (near == "" || schema.Distance(a.name, near) > 1) {
		r.invalid(a.pos, "it in "+either(owners), "", "%s is an attribute of %s, not of %s", a.name, either(owners), e.FileName())
		return
	}
	p := Problem{Pos: a.pos, valid: "one of " + strings.Join(known, ", "), Suggestion: near, Text: fmt.Sprintf("%s has no attribute %s", e.FileName(), quoted(a.name))}
	if near == "" {
		p.Text += fmt.Sprintf("; \"sluice explain %s\" lists all attributes", e.FileName())
	}
	if renamed[p.Suggestion] && formerAttributes[e.FileName()+"."+schema.CamelCase(a.name)] == near {
		p.Repair = &Repair{Pos: a.pos, Rename: near}
	}
	r.add(p)
}

// ownersOf are the sections that have an attribute with a name.
func ownersOf(name string) (owners []string) {
	for _, section := range schema.FileNames() {
		if a := schema.ByFileName(section).Attribute(name); a != nil && a.Settable() {
			owners = append(owners, section)
		}
	}
	return owners
}

func either(list []string) string {
	if len(list) > 1 {
		return strings.Join(list[:len(list)-1], ", ") + " or " + list[len(list)-1]
	}
	return list[0]
}

// A syntax is one of those that files may have.
type syntax string

const (
	confSyntax syntax = ".conf"
	yamlSyntax syntax = ".yaml"
	jsonSyntax syntax = ".json"
)

var (
	likeConf = regexp.MustCompile(`^[\w-]+\s*\{`)
	likeYAML = regexp.MustCompile(`^(---|- [\[{\w]|[\w.-]+:\s*(\{.*|#.*)?$)`)
	likeJSON = regexp.MustCompile(`^(\{\s*("|#|$)|\[\s*([\[{#]|$))`)
)

// looks is the syntax that the first line of a text has that says something, and
// its offset; empty if it may be any.
func looks(text string) (syntax, int) {
	for at := 0; at < len(text); {
		line := text[at:]
		if i := strings.IndexByte(line, '\n'); i >= 0 {
			line = line[:i]
		}
		switch t := strings.TrimSpace(line); {
		case t == "" || t[0] == '#':
		case likeConf.MatchString(t):
			return confSyntax, at
		case likeJSON.MatchString(t):
			return jsonSyntax, at
		case likeYAML.MatchString(t):
			return yamlSyntax, at
		default:
			return "", at
		}
		at += len(line) + 1
	}
	return "", 0
}

// syntaxOf is the syntax of a text: that which the file's name says, or that which
// it obviously has, and then the name is a mistake. YAML may be JSON.
func syntaxOf(src *source, named syntax, r *reporter) syntax {
	is, at := looks(src.text)
	if is == "" || is == named || named == yamlSyntax && is == jsonSyntax {
		return named
	}
	if is == confSyntax && r.confByAnyName {
		return is
	}
	what := map[syntax]string{confSyntax: "the syntax of qdrouterd.conf", yamlSyntax: "YAML", jsonSyntax: "JSON"}[is]
	r.mistake(src.at(at), "the file is written in %s; use a file name that ends in %s", what, is)
	return is
}

// otherComment is what comments begin with in other syntaxes.
var otherComment = regexp.MustCompile(`^(//|;|/\*|\*/|\*|--|%|')`)

// iniSection is the head of a section in other programs.
var iniSection = regexp.MustCompile(`^\[\s*([\w-]+)\s*\]$`)

// lineHint says what a line should be that is understood in no way.
func lineHint(line string) string {
	if m := iniSection.FindStringSubmatch(line); m != nil {
		return m[1] + " { before the attributes, and } after them"
	}
	if otherComment.MatchString(line) {
		return "# for comments"
	}
	return "NAME: VALUE, or NAME { with } on a later line, or # for a comment"
}

// warnOfPunctuation warns of what is meant as punctuation and is part of a value.
func (r *reporter) warnOfPunctuation(pos Position, name, text string) {
	switch n := len(text); {
	case n >= 2 && text[0] == '\'' && text[n-1] == '\'':
		r.warn(pos, "the value of %s includes the single quotes; use double quotes or none", name)
	case strings.HasSuffix(text, ";"):
		r.warn(pos, "the value of %s includes the semicolon at its end; remove it", name)
	}
}

var variable = regexp.MustCompile(`\$\{?\w+\}?|%\w+%|\{\{.*\}\}`)

// notReplaced says of a text with a variable that it is none here; empty without one.
func notReplaced(text string) string {
	if v := variable.FindString(text); v != "" {
		return "; the router does not replace " + v + " with a value"
	}
	return ""
}

// apart says how a host is given whose text is a URL, has a port behind it, or means all hosts; empty for other texts.
func apart(text string) string {
	if text == "*" {
		return "; use 0.0.0.0 for all IPv4 addresses, or :: for all IPv6 addresses"
	}
	rest := text[strings.LastIndexByte(text, '@')+1:] // without credentials
	if u, err := url.Parse(text); err == nil && u.Host != "" {
		rest = u.Host
	}
	host, port, err := net.SplitHostPort(rest)
	switch {
	case err == nil && host != "" && port != "":
		return "; use host: " + example(host) + " and port: " + example(port)
	case rest != text && !strings.Contains(rest, ":"):
		return "; use host: " + example(rest)
	}
	return ""
}
