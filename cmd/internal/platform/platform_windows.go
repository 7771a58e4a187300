package platform

import (
	"cmp"
	"context"
	"os"
	"os/exec"
	"strings"
	"syscall"

	"golang.org/x/sys/windows"
)

// The error numbers with which a connection to a server fails.
const (
	ErrBrokenPipe  = windows.WSAECONNABORTED
	ErrConnRefused = windows.WSAECONNREFUSED
	ErrConnReset   = windows.WSAECONNRESET
)

// Shell returns a command that runs a line in sh, if that is on the PATH as it is in Git Bash, and otherwise in cmd.exe.
func Shell(ctx context.Context, line string) *exec.Cmd {
	if sh, err := exec.LookPath("sh"); err == nil {
		return exec.CommandContext(ctx, sh, "-c", line)
	}
	cmd := exec.CommandContext(ctx, cmp.Or(os.Getenv("ComSpec"), "cmd.exe"))
	// cmd.exe does not understand the \" with which package exec escapes quotes. With /s, it removes only the outer pair.
	cmd.SysProcAttr = &syscall.SysProcAttr{CmdLine: `"` + cmd.Path + `" /d /s /c "` + line + `"`}
	return cmd
}

// EnableEscapes makes the console f interpret ANSI escape sequences, and reports whether it does.
func EnableEscapes(f *os.File) bool {
	var mode uint32
	console := windows.Handle(f.Fd())
	if windows.GetConsoleMode(console, &mode) != nil {
		return false
	}
	return windows.SetConsoleMode(console, mode|windows.ENABLE_PROCESSED_OUTPUT|windows.ENABLE_VIRTUAL_TERMINAL_PROCESSING) == nil
}

// TrimLineEnd removes one line ending, CRLF or LF, from the end of a program's output.
func TrimLineEnd(output string) string {
	if line, found := strings.CutSuffix(output, "\r\n"); found {
		return line
	}
	return strings.TrimSuffix(output, "\n")
}
