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

// IsReply reports whether a name has the form of this router's reply addresses. One that is no
// longer in use counts too, because late replies may still arrive.
func IsReply(name address.Address) bool {
	suffix, ok := strings.CutPrefix(name.Text, address.Replies)
	return ok && name.Class == address.Local && len(suffix) == length && strings.Trim(suffix, alphabet) == ""
}
