package reserved

import (
	"crypto/rand"
	"strings"

	"sluice/router/address"
)

// The random part of a temporary name.
const (
	length   = 15
	alphabet = "ABCDEFGHIJKLMNOPQRSTUVWXYZ234567" // of rand.Text
)

// TemporaryName returns a unique name: prefix followed by random characters.
func TemporaryName(prefix string) string { return prefix + rand.Text()[:length] }

// Generated reports whether name has the form of a reply address with a TemporaryName of this router. Only the connection
// that asked for such an address can receive from it, so it never returns once it has ended.
func Generated(name address.Address) bool {
	if name.Class != address.Local || !name.IsReply() {
		return false
	}
	random := name.Text[len(address.Replies):]
	return len(random) == length && strings.Trim(random, alphabet) == ""
}
