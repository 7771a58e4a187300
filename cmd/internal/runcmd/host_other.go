//go:build !windows

package runcmd

import (
	"io"
	"os"
)

// Host runs the program with the process's standard output and error, and returns its exit status.
func Host(args []string, program func(args []string, stdout, stderr io.Writer) int) int {
	return program(args, os.Stdout, os.Stderr)
}
