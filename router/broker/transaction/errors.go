package transaction

import (
	"strings"

	"sluice/amqp"
	"sluice/amqp/transport"
	"sluice/links"
)

// The router's own errors for a failed commit begin with one of these prefixes, by which the client's router distinguishes
// them from a broker's errors.
const (
	rolledBackText = "the transaction was rolled back: "
	partialText    = "the transaction was committed only in part: "
)

// RolledBack is the error for a commit of which nothing has taken effect.
func RolledBack(reason string) *amqp.Error {
	return amqp.Errorf(amqp.CondTransactionRollback, "%s%s", rolledBackText, reason)
}

// Partial is the error for a commit that has, or may have, taken effect in part.
func Partial(reason string) *amqp.Error {
	return amqp.Errorf(amqp.CondInternalError, "%s%s", partialText, reason)
}

// IsPartial reports whether a router has made err with Partial.
func IsPartial(err *amqp.Error) bool {
	return err != nil && strings.HasPrefix(err.Description, partialText)
}

// ForClient returns the error of a discharge as the client on conn has to get it. Qpid JMS reports amqp:transaction:rollback
// as a transaction in doubt and every other condition as a rollback, so it gets the router's own errors with other
// conditions: amqp:precondition-failed for a rollback, and amqp:transaction:rollback for a partial commit.
func ForClient(conn *transport.Conn, err *amqp.Error) *amqp.Error {
	if err == nil || !links.IsQpidJMS(conn) {
		return err
	}
	swapped := *err
	switch {
	case strings.HasPrefix(err.Description, rolledBackText):
		swapped.Condition = amqp.CondPreconditionFailed
	case IsPartial(err):
		swapped.Condition = amqp.CondTransactionRollback
	}
	return &swapped
}
