package filter

import (
	"fmt"
	"unicode/utf8"

	"sluice/amqp"
)

// Limits.
const (
	MaxLength  = 4 << 10  // bytes of all filters of a link
	MaxDepth   = 32       // nested parentheses and unary operators
	MaxEntries = 16       // entries of a map filter, and filters of a link
	MaxSteps   = 200_000  // work of one filter for one message
	MaxPrefix  = 64 << 10 // bytes of a message before its body
)

// ErrSteps ends a link whose filter was TooCostly.
var ErrSteps = amqp.Errorf(amqp.CondResourceLimitExceeded, "the filter takes more than %d steps for one message; use fewer or simpler LIKE patterns", MaxSteps)

// An Error says why a filter was refused.
type Error struct {
	Limit bool // the filter exceeds a limit; otherwise it is malformed
	Pos   int  // character of an expression, counted from 1; 0 if there is none

	form     form
	reason   string
	internal bool // the parser has failed
}

func (e *Error) Error() string {
	if e.Pos > 0 {
		return fmt.Sprintf("invalid %v at position %d: %s", e.form, e.Pos, e.reason)
	}
	return fmt.Sprintf("invalid %v: %s", e.form, e.reason)
}

// at gives e the position of a token of text.
func (e *Error) at(text string, t token) *Error {
	e.Pos = utf8.RuneCountInString(text[:t.offset]) + 1
	return e
}

// AMQP returns the error for the link's detach, or nil for nil.
func (e *Error) AMQP() *amqp.Error {
	switch {
	case e == nil:
		return nil
	case e.internal:
		return amqp.Errorf(amqp.CondInternalError, "%s", e.reason)
	case e.Limit:
		return amqp.Errorf(amqp.CondResourceLimitExceeded, "%v", e)
	}
	return amqp.Errorf(amqp.CondInvalidField, "%v", e)
}

func (f form) malformed(format string, args ...any) *Error {
	return &Error{form: f, reason: fmt.Sprintf(format, args...)}
}

func (f form) overLimit(format string, args ...any) *Error {
	return &Error{Limit: true, form: f, reason: fmt.Sprintf(format, args...)}
}
