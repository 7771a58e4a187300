//go:build !unix

package command

import "io"

// Screen returns the size of the terminal that w is, in characters.
func Screen(w io.Writer) (width, height int, is bool) {
	if OnTerminal(w) {
		return 80, 24, true
	}
	return 0, 0, false
}
