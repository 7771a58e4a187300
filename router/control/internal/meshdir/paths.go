package meshdir

import (
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// Paths are never cleaned here: after a symbolic link, only the kernel knows where ".." leads.

const (
	separator = string(filepath.Separator)
	maxLinks  = 64 // more than any kernel follows
)

// inside reports whether path is a mesh directory or leads into one. file describes the file that path leads to, and may be
// nil. Comparing file with the entries of protected directories catches hard links, and cannot be raced by changing a
// symbolic link.
func inside(path string, file fs.FileInfo) bool {
	if file != nil && anyProtected(func(dir string) bool { return hasEntry(dir, file) }) {
		return true
	}
	for range maxLinks {
		if anyAncestor(nearestDir(path), isMeshDir) {
			return true
		}
		target, err := os.Readlink(path) // it may dangle: opening a log would create the file
		if err != nil {
			return false
		}
		if !filepath.IsAbs(target) {
			dir, _ := filepath.Split(path)
			target = dir + target
		}
		path = target
	}
	return true
}

func isMeshDir(dir string, info fs.FileInfo) bool {
	return (exists(dir+separator+VersionFile) && exists(dir+separator+KeyFile)) ||
		anyProtected(func(dir string) bool { return is(dir, info) })
}

// contains reports whether dir lies below the directory that outer describes.
func contains(outer fs.FileInfo, dir string) bool {
	return outer.IsDir() && anyAncestor(dir, func(_ string, info fs.FileInfo) bool { return os.SameFile(info, outer) })
}

func hasEntry(dir string, file fs.FileInfo) bool {
	entries, _ := os.ReadDir(dir) // a directory that is gone has nothing to protect
	return slices.ContainsFunc(entries, func(e fs.DirEntry) bool { return is(filepath.Join(dir, e.Name()), file) })
}

// nearestDir returns the longest leading part of path that is a directory.
func nearestDir(path string) string {
	for path != "" {
		if info, err := os.Stat(path); err == nil && info.IsDir() {
			return path
		}
		parent, _ := filepath.Split(strings.TrimRight(path, separator))
		if parent == path {
			break
		}
		path = parent
	}
	return "."
}

// anyAncestor reports whether dir or a directory above it matches.
func anyAncestor(dir string, match func(string, fs.FileInfo) bool) bool {
	if resolved, err := filepath.EvalSymlinks(dir); err == nil {
		dir = resolved // so that padding cannot push it over the length limit
	}
	var below fs.FileInfo
	for ; ; dir += separator + ".." {
		info, err := os.Stat(dir)
		if err != nil || (below != nil && os.SameFile(info, below)) {
			return false
		}
		if match(dir, info) {
			return true
		}
		below = info
	}
}

func is(path string, file fs.FileInfo) bool {
	info, err := os.Stat(path)
	return err == nil && os.SameFile(info, file)
}

func exists(path string) bool {
	_, err := os.Lstat(path)
	return err == nil
}
