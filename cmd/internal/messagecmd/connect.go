package messagecmd

import (
	"context"
	"errors"
	"strings"

	goamqp "github.com/Azure/go-amqp"
	"github.com/urfave/cli/v2"

	"sluice/cmd/internal/client"
	"sluice/cmd/internal/command"
)

// withAddress returns the address that is meant, and how to connect. An address may be a URL that
// has both.
func withAddress(c *cli.Context, address string) (client.Options, string, error) {
	scheme, _, isURL := strings.Cut(address, "://")
	url := ""
	switch {
	case !isURL:
	case client.Scheme(scheme):
		url, address = client.SplitURL(address)
		if address == "" {
			return client.Options{}, "", command.Usagef("the URL %s has no address; use %s://HOST[:PORT]/ADDRESS", url, scheme)
		}
	default:
		return client.Options{}, "", command.Usagef("%s is not an AMQP URL; use ADDRESS or amqp://HOST[:PORT]/ADDRESS", address)
	}
	o, err := command.ConnectionTo(c, url)
	return o, address, err
}

// notAttached says why there is no link, unless the user has had enough.
func notAttached(ctx context.Context, err error, address string) error {
	if ctx.Err() != nil {
		return command.Messagesf("interrupted while waiting for the router to accept the link")
	}
	failure := command.Failed(client.ExplainAttach(err, address))
	if refusal, ok := errors.AsType[*goamqp.Error](err); ok && temporaryConditions[refusal.Condition] {
		return temporaryError{failure}
	}
	return failure
}
