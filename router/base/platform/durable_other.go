//go:build !linux

package platform

import "os"

// FlushData makes the content and size of a file durable.
func FlushData(f *os.File) error { return f.Sync() }
