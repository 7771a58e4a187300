package main

import (
	"io"
	"os"
	"strings"

	"github.com/urfave/cli/v2"
	"golang.org/x/term"

	"sluice/router/control/auth"
	"sluice/router/control/files"
)

func tokenText(c *cli.Context, arg string) (string, error) {
	path, isFile := strings.CutPrefix(arg, "file:")
	switch {
	case isFile: // all of it, as mail may have wrapped the line
		return files.ReadText(path, files.MaxPassword)
	case arg != "-":
		secret, _, err := auth.ResolvePassword(arg, auth.PasswordForms{})
		return secret.Reveal(), err
	case term.IsTerminal(int(os.Stdin.Fd())):
		return prompt(c, "Token: ")
	}
	data, err := io.ReadAll(io.LimitReader(os.Stdin, files.MaxPassword))
	if err != nil {
		return "", err
	}
	return files.Decode("standard input", data)
}
