//go:build !(darwin || dragonfly || freebsd || linux || netbsd || openbsd)

package files

import "os"

// Lock does nothing here.
func Lock(string) (unlock func(), err error) { return func() {}, nil }

func writable(string) error { return nil }

func keepOwner(*os.File, os.FileInfo) (owner, group bool, err error) { return true, true, nil }
