//go:build darwin || dragonfly || freebsd || netbsd || openbsd

package files

func mayCallChown() bool { return true }
