package main

import (
	"context"
	"errors"
	"fmt"

	goamqp "github.com/Azure/go-amqp"

	"sluice/cmd/internal/render"
)

var errOutput = errors.New("cannot write to standard output")

// printOrRelease prints a message before the caller settles it. If that fails, it releases the message
// and returns an error that wraps errOutput.
func (r *reporter) printOrRelease(ctx context.Context, receiver *goamqp.Receiver, m *goamqp.Message) error {
	var err error
	if r.objects() {
		err = r.object(toJSON(m))
	} else if r.escape {
		_, err = fmt.Fprintln(r.stdout, render.Text(bodyText(m)))
	} else {
		_, err = fmt.Fprintln(r.stdout, bodyText(m))
	}
	if err == nil {
		return nil
	}
	_ = receiver.ReleaseMessage(ctx, m) // if this fails too, the end of the link returns the message
	return fmt.Errorf("%w, so the message was not accepted: %w; free some space or redirect the output", errOutput, err)
}
