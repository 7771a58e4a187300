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

// withAddress returns the connection options and the AMQP address for an ADDRESS argument. The argument is either a plain
// address, or a URL that names both the server and the address.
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
	if err := checkUTF8("the address", address); err != nil {
		return client.Options{}, "", err
	}
	o, err := command.ConnectionTo(c, url)
	return o, address, err
}

// notAttached returns the error for a failed attach. It reports an interruption if ctx has ended, and otherwise explains
// err. A refusal with one of temporaryConditions becomes a temporaryError.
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
