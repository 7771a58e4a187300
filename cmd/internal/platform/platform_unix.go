//go:build unix

package platform

import (
	"context"
	"os"
	"os/exec"
	"strings"
	"syscall"
)

// The error numbers with which a connection to a server fails.
const (
	ErrBrokenPipe  = syscall.EPIPE
	ErrConnRefused = syscall.ECONNREFUSED
	ErrConnReset   = syscall.ECONNRESET
)

// Shell returns a command that runs a line in the system's shell.
func Shell(ctx context.Context, line string) *exec.Cmd {
	return exec.CommandContext(ctx, "sh", "-c", line)
}

// EnableEscapes reports whether the terminal f understands ANSI escape sequences, which on Unix it always does.
func EnableEscapes(*os.File) bool { return true }

// TrimLineEnd removes one line ending from the end of a program's output.
func TrimLineEnd(output string) string { return strings.TrimSuffix(output, "\n") }
