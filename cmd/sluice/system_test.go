package main

import (
	"os/exec"
	"runtime"
	"testing"
)

func needUnix(t *testing.T, what string) {
	t.Helper()
	if runtime.GOOS == "windows" {
		t.Skip("needs Unix for " + what)
	}
}

// needShell skips a test that runs a POSIX shell and its utilities, unless there is one.
func needShell(t *testing.T) {
	t.Helper()
	needUnix(t, "sh and signals")
	if _, err := exec.LookPath("sh"); err != nil {
		t.Skip(err)
	}
}
