package access

import (
	"crypto/rand"
	"strings"

	"sluice/amqp"
	"sluice/router/address/subscription"
)

// anyWord is a random word that stands in for the words that a wildcard matches. It occurs in no rule and no user name.
var anyWord = rand.Text()

// checkPattern decides about a subscription to a topic or a valid pattern. The peer must be allowed to receive from every
// address that the pattern can match.
func (r *Rights) checkPattern(pattern string, shared bool) *amqp.Error {
	switch {
	case shared && r.NoSharedSubscriptions:
		return errShared
	case r.Sources == nil:
		return errLink
	}
	for _, sample := range subscription.Samples(pattern, anyWord, r.Sources.depth) {
		if !r.asUser(r.Sources.MayReceive, sample) {
			return amqp.Errorf(amqp.CondUnauthorizedAccess, "link disallowed by local policy: %.256q also matches %.256q, which the user may not receive from; "+
				"use a narrower pattern, or add that to the group's sources",
				pattern, strings.ReplaceAll(sample, anyWord, "*"))
		}
	}
	return nil
}
