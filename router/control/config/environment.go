package config

import (
	"os"
	"regexp"
	"strings"

	"sluice/router/control/files"
)

// environmentVariable is where a file wants an environment variable: ${POD_NAME}. Names in lower case, such as ${user}, are for others. With
// another $ in front it stands for itself.
var environmentVariable = regexp.MustCompile(`\$?\$\{[A-Z_][A-Z0-9_]*\}`)

// expand puts environment variables into the values of sections that a file has. What they contain is text, and cannot add
// anything else. Requests to management have none: whoever may create entities may not read the environment.
func expand(sections []section, r *reporter) []section {
	for _, s := range sections {
		expandAttrs(s.attrs, r)
	}
	return sections
}

func expandAttrs(attrs []attr, r *reporter) {
	for i := range attrs {
		expandValue(&attrs[i].value, files.IsSecret(attrs[i].name), r)
	}
}

func expandValue(v *value, secret bool, r *reporter) {
	expandAttrs(v.attrs, r)
	for i := range v.items {
		expandValue(&v.items[i], secret, r)
	}
	if v.kind != textValue || !strings.Contains(v.text, "${") {
		return
	}
	v.text = environmentVariable.ReplaceAllStringFunc(v.text, func(found string) string {
		if strings.HasPrefix(found, "$$") {
			return found[1:]
		}
		name := found[2 : len(found)-1]
		text, ok := os.LookupEnv(name)
		v.unresolved = v.unresolved || !ok
		switch {
		case ok:
		case secret && found != v.text: // the name may be a part of the password
			r.mistake(v.pos, "an environment variable in this password is not set; use $${ if you mean the text ${")
		default:
			r.mistake(v.pos, "the environment variable %[1]s is not set; use $${%[1]s} if you mean the text ${%[1]s}", name)
		}
		return text
	})
}
