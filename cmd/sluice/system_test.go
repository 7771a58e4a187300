package main

import (
	"runtime"
	"testing"
)

func needUnix(t *testing.T, what string) {
	t.Helper()
	if runtime.GOOS == "windows" {
		t.Skip("needs Unix for " + what)
	}
}
