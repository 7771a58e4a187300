package command

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"strings"

	"github.com/urfave/cli/v2"
	"golang.org/x/term"

	"sluice/cmd/internal/platform"
	"sluice/router/control/auth"
	"sluice/router/control/files"
)

// IsTerminal reports whether w is a terminal that shows colours.
func IsTerminal(w io.Writer) bool { return os.Getenv("NO_COLOR") == "" && TakesEscapes(w) }

// TakesEscapes reports whether w is a terminal that interprets escape sequences. On Windows, it turns them on.
func TakesEscapes(w io.Writer) bool {
	return os.Getenv("TERM") != "dumb" && OnTerminal(w) && platform.EnableEscapes(w.(*os.File))
}

// Screen returns the size of the terminal that w is, in characters.
func Screen(w io.Writer) (width, height int, is bool) {
	f, ok := w.(*os.File)
	if !ok || !platform.EnableEscapes(f) {
		return 0, 0, false
	}
	width, height, err := term.GetSize(int(f.Fd()))
	switch {
	case err != nil:
		return 0, 0, false
	case width == 0 || height == 0: // a terminal that does not know
		return 80, 24, true
	}
	return width, height, true
}

// OnTerminal reports whether w is a terminal.
func OnTerminal(w io.Writer) bool {
	f, ok := w.(*os.File)
	if !ok {
		return false
	}
	info, err := f.Stat()
	return err == nil && info.Mode()&os.ModeCharDevice != 0
}

// NewPassword returns a new password for the user with the given name. It uses --password if that is set. Otherwise it
// prompts twice if standard input is a terminal, and reads the first line if it is not.
func NewPassword(c *cli.Context, name string) (string, error) {
	if c.IsSet("password") {
		secret, _, err := auth.ResolvePassword(c.String("password"), auth.PasswordForms{})
		if err != nil {
			return "", Usagef("--password: %w", err)
		}
		if strings.ContainsAny(secret.Reveal(), "\r\n") {
			return "", Usagef("--password: the password has a line break, perhaps at its end; remove that")
		}
		return secret.Reveal(), nil
	}
	if !term.IsTerminal(int(os.Stdin.Fd())) {
		return firstLine(os.Stdin)
	}
	first, err := prompt(c, "Password of "+name+": ")
	if err != nil {
		return "", err
	}
	again, err := prompt(c, "Again: ")
	if err == nil && again != first {
		err = errors.New("the passwords differ; nothing has changed")
	}
	return first, err
}

// firstLine returns a piped password without waiting for the pipe to close.
func firstLine(in io.Reader) (string, error) {
	r := bufio.NewReader(io.LimitReader(in, files.MaxPassword))
	data, err := r.ReadBytes('\n')
	if bytes.IndexByte(data, 0) >= 0 || bytes.HasPrefix(data, []byte("\xff\xfe")) { // in UTF-16, the byte '\n' need not end a line
		data, err = io.ReadAll(io.MultiReader(bytes.NewReader(data), r))
	}
	if len(data) == 0 || (err != nil && !errors.Is(err, io.EOF)) {
		return "", errors.New("there is no password on standard input")
	}
	text, err := files.Decode("standard input", data)
	line, _, _ := strings.Cut(text, "\n")
	return line, err
}

// prompt reads a password from the terminal without echoing it.
func prompt(c *cli.Context, text string) (string, error) {
	fd := int(os.Stdin.Fd())
	state, err := term.GetState(fd)
	if err != nil {
		return "", err
	}
	interrupted := make(chan os.Signal, 1)
	done := make(chan struct{})
	signal.Notify(interrupted, os.Interrupt)
	defer signal.Stop(interrupted)
	defer close(done)
	go func() {
		select {
		case <-interrupted: // restore the terminal, or echo would stay off after the process exits
			_ = term.Restore(fd, state)
			_, _ = fmt.Fprintln(c.App.ErrWriter)
			os.Exit(ExitFailed)
		case <-done:
		}
	}()
	_, _ = fmt.Fprint(c.App.ErrWriter, text)
	b, err := term.ReadPassword(fd)
	_, _ = fmt.Fprintln(c.App.ErrWriter)
	return string(b), err
}
