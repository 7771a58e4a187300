package platform

import (
	"regexp"
	"runtime"
	"strings"

	"sluice/router/control/measure"
)

// LocalCommand adapts a command that a router has suggested to this machine's shell. A router on Linux puts names that
// clients have chosen in single quotes, which cmd.exe ignores: it would run the text after an & in such a name.
func LocalCommand(command string) string {
	if runtime.GOOS != "windows" {
		return command
	}
	return requote(command, measure.Argument)
}

// specialWord matches a word in double quotes, a word in a Unix shell's single quotes, and an unquoted word with a percent sign.
var specialWord = regexp.MustCompile(`"[^"]*"|\$?'[^']*'(?:\\''[^']*')*|[^\s'"]*%[^\s'"]*`)

// requote passes the words that are quoted for a Unix shell, or plain only there, through quote.
func requote(command string, quote func(string) string) string {
	return specialWord.ReplaceAllStringFunc(command, func(word string) string {
		if word[0] == '"' { // a router on Windows has quoted it
			return word
		}
		if inner, quoted := strings.CutPrefix(strings.TrimPrefix(word, "$"), "'"); quoted {
			word = strings.ReplaceAll(strings.TrimSuffix(inner, "'"), `'\''`, "'")
		}
		return quote(word)
	})
}
