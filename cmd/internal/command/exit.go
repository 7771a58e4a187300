package command

import (
	"errors"
	"fmt"

	"sluice/cmd/internal/client"
)

// Exit statuses. They are part of the interface: scripts test them.
const (
	ExitOK         = 0
	ExitFailed     = 1 // the command failed otherwise; for check: there are mistakes
	ExitUsage      = 2 // the command line is wrong
	ExitConnection = 3 // no connection, or it was lost
	ExitMessages   = 4 // a link or messages were refused; messages were lost, out of order, or late; a router did not answer
)

// statusError is an error with the exit status that it leads to. An empty text
// means that everything was said already.
type statusError struct {
	status int
	err    error
}

func (e *statusError) Error() string {
	if e.err == nil {
		return ""
	}
	return e.err.Error()
}
func (e *statusError) Unwrap() error { return e.err }

// WithStatus makes err lead to an exit status.
func WithStatus(status int, err error) error { return &statusError{status, err} }

// Usagef reports a wrong command line.
func Usagef(format string, args ...any) error {
	return &statusError{ExitUsage, fmt.Errorf(format, args...)}
}

// Messagesf returns an error with the status ExitMessages.
func Messagesf(format string, args ...any) error {
	return &statusError{ExitMessages, fmt.Errorf(format, args...)}
}

// Quietly ends with a status and without another word.
func Quietly(status int) error { return &statusError{status: status} }

// Failed is what ended a connection, session or link before its time.
func Failed(f *client.Failure) error {
	status := map[client.Kind]int{client.Lost: ExitConnection, client.Refused: ExitMessages}[f.Kind]
	if status == 0 {
		status = ExitFailed
	}
	return &statusError{status, f}
}

// Failure says why messages to or from an address came to an end. What is wrong with the input says so itself.
func Failure(err error, address string) error {
	var s *statusError
	if errors.As(err, &s) {
		return s
	}
	return Failed(client.Explain(err, address))
}

// StatusOf returns the exit status that err leads to.
func StatusOf(err error) int {
	var s *statusError
	if errors.As(err, &s) {
		return s.status
	}
	var c *client.Error
	if errors.As(err, &c) {
		if c.Usage {
			return ExitUsage
		}
		return ExitConnection
	}
	return ExitFailed
}
