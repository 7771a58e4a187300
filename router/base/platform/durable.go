package platform

import (
	"os"
	"path/filepath"
)

// MkdirDurable is like [MkdirPrivate], and flushes the name of each directory that it creates.
func MkdirDurable(path string) error {
	if _, err := os.Stat(path); err == nil {
		return nil
	}
	parent := filepath.Dir(path)
	if parent != path {
		if err := MkdirDurable(parent); err != nil {
			return err
		}
	}
	if err := MkdirPrivate(path); err != nil {
		return err
	}
	return FlushDirectory(parent)
}
