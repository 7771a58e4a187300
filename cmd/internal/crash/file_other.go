//go:build !(darwin || dragonfly || freebsd || linux || netbsd || openbsd)

package crash

import "io/fs"

// owned accepts any owner. On Windows, an administrator may create the directory that a service then uses.
func owned(fs.FileInfo) bool { return true }
