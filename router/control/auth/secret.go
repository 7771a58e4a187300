package auth

import (
	"fmt"
	"os"
	"regexp"
	"strings"
	"unicode"

	"sluice/router/control/files"
)

// Secret is a text that must not appear in logs or management answers.
type Secret string

// String returns a mask.
func (s Secret) String() string {
	if s == "" {
		return ""
	}
	return "******"
}

// GoString returns a mask.
func (s Secret) GoString() string { return s.String() }

// MarshalText returns a mask.
func (s Secret) MarshalText() ([]byte, error) { return []byte(s.String()), nil }

// Reveal returns the text itself.
func (s Secret) Reveal() string { return string(s) }

var (
	urlUser  = regexp.MustCompile(`(\w://)\S*@`)
	urlQuery = regexp.MustCompile(`(\w://[^\s?]*\?)[^\s,]+`)
)

// RedactURLs hides the parts of the URLs in text that can hold a password or a token: the user information and the query.
func RedactURLs(text string) string {
	return urlQuery.ReplaceAllString(urlUser.ReplaceAllString(text, "${1}xxxxx@"), "${1}xxxxx")
}

// maxPasswordLine is how much of the first line of a password file counts, in
// bytes. The router that sluice succeeds reads no more, and a file that works
// there must work here.
const maxPasswordLine = 199

// PasswordForms says which prefixes a password attribute understands besides
// env:, file: and pass:.
type PasswordForms struct {
	Literal bool // literal:TEXT (sslProfile has it, saslPassword does not)
}

// ResolvePassword returns the password that an attribute means:
//
//	env:NAME      the value of an environment variable
//	file:PATH     the first line of a regular file, of 64 KiB at most
//	pass:TEXT     TEXT
//	literal:TEXT  TEXT, with forms.Literal
//	TEXT          TEXT
//
// plain reports that the password stands in the configuration itself.
func ResolvePassword(text string, forms PasswordForms) (secret Secret, plain bool, err error) {
	if name, ok := strings.CutPrefix(text, "env:"); ok {
		name = strings.TrimSpace(name)
		value, set := os.LookupEnv(name)
		if !set {
			return "", false, fmt.Errorf("environment variable %s is not set", name)
		}
		return Secret(value), false, nil
	}
	if path, ok := strings.CutPrefix(text, "file:"); ok {
		secret, err := passwordFile(strings.TrimSpace(path))
		return secret, false, err
	}
	if rest, ok := strings.CutPrefix(text, "pass:"); ok {
		return Secret(rest), true, nil
	}
	if rest, ok := strings.CutPrefix(text, "literal:"); ok && forms.Literal {
		return Secret(rest), true, nil
	}
	return Secret(text), true, nil
}

func passwordFile(path string) (Secret, error) {
	text, err := files.ReadText(path, files.MaxPassword)
	if err != nil {
		return "", err
	}
	line, _, _ := strings.Cut(text, "\n")
	if line == "" {
		return "", fmt.Errorf("the first line of %s must be the password, but is empty", path)
	}
	if len(line) > maxPasswordLine {
		line = line[:maxPasswordLine]
	}
	return Secret(line), nil
}

// PasswordFileWarning describes what a "file:" password ignores in its file, or probably includes by
// mistake; the latter also for "env:". It is empty for other forms, and if ResolvePassword fails.
func PasswordFileWarning(attribute string) string {
	if name, ok := strings.CutPrefix(attribute, "env:"); ok {
		name = strings.TrimSpace(name)
		if doubt := passwordDoubt(os.Getenv(name)); doubt != "" {
			return fmt.Sprintf("in the environment variable %s, %s", name, doubt)
		}
	}
	path, ok := strings.CutPrefix(attribute, "file:")
	if !ok {
		return ""
	}
	path = files.Whole(strings.TrimSpace(path))
	text, err := files.ReadText(path, files.MaxPassword)
	line, rest, _ := strings.Cut(text, "\n")
	switch doubt := passwordDoubt(line); {
	case err != nil || line == "":
	case strings.TrimFunc(rest, files.IsSpace) != "":
		return fmt.Sprintf("only the first line of %s is used; remove the others", path)
	case len(line) > maxPasswordLine:
		return fmt.Sprintf("only the first %d bytes of %s are used; pass a longer password as env:NAME", maxPasswordLine, path)
	case doubt != "":
		return fmt.Sprintf("in %s, %s", path, doubt)
	}
	return ""
}

// passwordDoubt names what an editor may have done to a password. Passwords are used byte for byte.
func passwordDoubt(password string) string {
	switch {
	case files.CheckUTF8(password) != nil:
		return "the password is not UTF-8 (probably Latin-1); save the file as UTF-8 unless that is intended"
	case password != strings.TrimFunc(password, files.IsSpace):
		return "the password begins or ends with white space, which is part of it; remove that unless it is intended"
	case strings.ContainsFunc(password, func(c rune) bool { return c > unicode.MaxASCII && files.IsSpace(c) }):
		return "the password contains a no-break or other special space; replace that unless it is intended"
	}
	return ""
}

// ReadToken returns the token that a file has, and nothing else.
func ReadToken(path string) (Secret, error) {
	text, err := files.ReadText(path, files.MaxPassword)
	if err != nil {
		return "", err
	}
	words := strings.FieldsFunc(text, files.IsSpace)
	if len(words) != 1 {
		return "", fmt.Errorf("%s must contain one word, the token, but contains %d words", path, len(words))
	}
	return Secret(words[0]), nil
}
