package config

import (
	"errors"

	"sluice/router/base/platform"
)

const withheldText = `managementFileAccess withholds the details; run "sluice check" on the router's machine, or ` + platform.ReloadRemedy + ` and read its log`

var errWithheld = errors.New(withheldText)

// Withhold returns the error of a reload in the form that a management client without file access may see. The original text
// may quote a file, so it is replaced, and only the positions of Problems remain.
func Withhold(err error) error {
	problems, ok := errors.AsType[Problems](err)
	switch {
	case err == nil:
		return nil
	case !ok:
		return errWithheld
	}
	places := make(Problems, len(problems))
	for i, p := range problems {
		places[i] = Problem{Pos: p.Pos, Warning: p.Warning, Text: withheldText}
	}
	return places
}
