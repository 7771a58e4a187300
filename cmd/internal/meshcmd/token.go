package meshcmd

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"github.com/urfave/cli/v2"
	"golang.org/x/term"

	"sluice/router/control/auth"
	"sluice/router/control/enroll"
	"sluice/router/control/files"
)

func tokenText(c *cli.Context, arg string) (string, error) {
	path, isFile := strings.CutPrefix(arg, "file:")
	switch {
	case isFile: // read the whole file, because email may have wrapped the token
		return files.ReadText(path, files.MaxPassword)
	case arg != "-":
		secret, _, err := auth.ResolvePassword(arg, auth.PasswordForms{})
		return secret.Reveal(), err
	case term.IsTerminal(int(os.Stdin.Fd())):
		return promptToken(c)
	}
	data, err := io.ReadAll(io.LimitReader(os.Stdin, files.MaxPassword))
	if err != nil {
		return "", err
	}
	return files.Decode("standard input", data)
}

// promptToken reads pasted text from the terminal, without showing it.
func promptToken(c *cli.Context) (string, error) {
	fd := int(os.Stdin.Fd())
	state, err := term.MakeRaw(fd)
	if err != nil {
		return "", err
	}
	defer func() {
		_ = term.Restore(fd, state)
		_, _ = fmt.Fprintln(c.App.ErrWriter)
	}()
	input := make(chan []byte)
	go func() { // a read from a terminal cannot be cancelled, so this goroutine may last until the process exits
		defer close(input)
		for {
			buf := make([]byte, 4096)
			n, err := os.Stdin.Read(buf)
			if err != nil {
				return
			}
			input <- buf[:n]
		}
	}()
	return readPasted(input, c.App.ErrWriter)
}

const (
	// pasteGap is how long input must pause before a paste counts as complete. Returning earlier would leave the rest of the
	// paste for the shell to execute.
	pasteGap = 250 * time.Millisecond

	keyInterrupt = 0x03 // Ctrl-C
	keyEnd       = 0x04 // Ctrl-D
	keyErase     = 0x7f
)

// readPasted collects input until a line ends and there is a token, or the user gives up.
func readPasted(input <-chan []byte, w io.Writer) (string, error) {
	_, _ = fmt.Fprint(w, "Token: ")
	var text []byte
	for checked := 0; ; {
		var quiet <-chan time.Time
		if len(text) > checked && (bytes.HasSuffix(text, []byte("\r")) || bytes.HasSuffix(text, []byte("\n"))) {
			quiet = time.After(pasteGap)
		}
		select {
		case keys, more := <-input:
			switch {
			case bytes.IndexByte(keys, keyInterrupt) >= 0:
				return "", errors.New("interrupted")
			case !more || bytes.IndexByte(keys, keyEnd) >= 0:
				return string(append(text, keys...)), nil
			case len(keys) == 1 && keys[0] == keyErase:
				text = text[:max(checked, len(text)-1)]
			default:
				if len(text) > files.MaxPassword { // limit the memory, but keep reading until the paste ends
					text = text[:max(checked, files.MaxPassword)]
				}
				text = append(text, keys...)
			}
		case <-quiet:
			if _, err := enroll.ParseToken(string(text)); err == nil || len(bytes.TrimSpace(text[checked:])) == 0 {
				return string(text), nil
			}
			checked = len(text)
			_, _ = fmt.Fprint(w, "\r\nThat is not one whole token. Paste the rest, or press Enter to give up: ")
		}
	}
}
