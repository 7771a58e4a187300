//go:build !(darwin || dragonfly || freebsd || linux || netbsd || openbsd)

package files

import "os"

// keepOwner does nothing here. On Windows, the new file already has the access control list of the old one.
func keepOwner(*os.File, os.FileInfo) (owner, group bool, err error) { return true, true, nil }
