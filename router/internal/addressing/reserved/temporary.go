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

// TemporaryName returns a name that nobody else has.
func TemporaryName(prefix string) string { return prefix + rand.Text()[:length] }

// Generated reports whether name is a reply address to which this router has given a TemporaryName, now or earlier. Only
// the connection that asked for it can receive from it, so it never returns once it has ended.
func Generated(name address.Address) bool {
	if name.Class != address.Local || !name.IsReply() {
		return false
	}
	random := name.Text[len(address.Replies):]
	return len(random) == length && strings.Trim(random, alphabet) == ""
}
