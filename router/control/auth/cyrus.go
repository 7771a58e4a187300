package auth

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"sluice/amqp/sasl"
	"sluice/router/control/files"
)

// Cyrus is what a configuration file of Cyrus SASL says of logins.
type Cyrus struct {
	Path       string
	Database   string   // the sasldb; empty if passwords are elsewhere
	Elsewhere  string   // what decides on them then: saslauthd, sql, …
	Mechanisms []string // in upper case; nil: all
	Warnings   []string // about lines that do not have the intended effect
}

// What applies where a file or its configuration says nothing.
const (
	CyrusDir        = "/etc/sasl2"
	defaultDatabase = "/etc/sasldb2"
)

// LoadCyrus reads a file of lines of the form name: value.
func LoadCyrus(path string) (*Cyrus, error) {
	text, err := files.ReadText(path, files.MaxPassword)
	if err != nil {
		return nil, err
	}
	return parseCyrus(path, text), nil
}

// cyrusOption matches the options of Cyrus SASL and its plugins.
var cyrusOption = regexp.MustCompile(`^(pwcheck_method|auxprop_plugin|mech_list|sasldb_(path|mapsize|maxreaders)|` +
	`(saslauthd|authdaemond)_path|log_level|keytab|auto_transition|canon_user_plugin|plugin_list|reauth_timeout|opiekeys|` +
	`(sql|ldapdb|ntlm|otp|srp|scram)_\w+)$`)

// options returns the options in text. As in Cyrus SASL, the first of two values counts.
func (c *Cyrus) options(text string) map[string]string {
	options := make(map[string]string)
	for i, line := range strings.Split(text, "\n") {
		if line = strings.TrimFunc(line, files.IsSpace); line == "" || line[0] == '#' {
			continue
		}
		name, value, _ := strings.Cut(line, ":")
		name, value = strings.ToLower(strings.TrimFunc(name, files.IsSpace)), strings.TrimFunc(value, files.IsSpace)
		var problem string
		switch {
		case value == "":
			problem = "it must have the form name: value"
		case !cyrusOption.MatchString(name):
			problem = "the option is unknown"
		case options[name] != "":
			problem = "an earlier line sets " + name
		default:
			options[name] = value
			if strings.ContainsAny(value, `#"'`) && slices.Contains([]string{"mech_list", "sasldb_path", "pwcheck_method", "auxprop_plugin"}, name) {
				c.Warnings = append(c.Warnings, fmt.Sprintf("in line %d of %s, quotes and comments are part of the value, as in Cyrus SASL; remove them", i+1, c.Path))
			}
			continue
		}
		c.Warnings = append(c.Warnings, fmt.Sprintf("line %d of %s is ignored, because %s", i+1, c.Path, problem))
	}
	return options
}

func parseCyrus(path, text string) *Cyrus {
	c := &Cyrus{Path: path}
	settings := map[string]string{"pwcheck_method": "auxprop", "auxprop_plugin": "sasldb", "sasldb_path": defaultDatabase}
	maps.Copy(settings, c.options(text))
	words := func(name string) []string {
		return strings.FieldsFunc(settings[name], func(c rune) bool { return files.IsSpace(c) || c == ',' })
	}
	for _, name := range words("mech_list") {
		c.Mechanisms = append(c.Mechanisms, strings.ToUpper(name))
	}
	switch {
	case !slices.Contains(words("pwcheck_method"), "auxprop"):
		c.Elsewhere = settings["pwcheck_method"]
	case !slices.Contains(words("auxprop_plugin"), "sasldb"):
		c.Elsewhere = settings["auxprop_plugin"]
	default:
		c.Database = settings["sasldb_path"]
	}
	return c
}

// Allows tells whether clients may log in with a mechanism. SCRAM takes the place of the
// mechanisms with challenges that there are no more.
func (c *Cyrus) Allows(mechanism string) bool {
	return c.Mechanisms == nil || slices.Contains(c.Mechanisms, mechanism) ||
		slices.Contains(sasl.ScramMechanisms, mechanism) && slices.ContainsFunc(c.Mechanisms, ReplacedByScram)
}

// ReplacedByScram tells whether a mechanism proves a password with a hash, in an older way
// than SCRAM.
func ReplacedByScram(mechanism string) bool {
	return mechanism == "DIGEST-MD5" || mechanism == "CRAM-MD5"
}
