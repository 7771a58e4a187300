//go:build !(darwin || dragonfly || freebsd || linux || netbsd || openbsd)

package enroll

// Without file locks, a command learns that no router runs when its request is not taken.

func lockShared(string) (unlock func()) { return func() {} }

func mayBeLocked(string) bool { return true }
