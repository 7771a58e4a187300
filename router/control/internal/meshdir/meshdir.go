package meshdir

import (
	"crypto/sha256"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
)

// Every mesh directory has these files. The directories of other routers are recognized by them too.
const (
	VersionFile = "mesh.json"
	KeyFile     = "site.key"
)

// ListenerRole is the organizational unit in the certificate of a site's client listener.
const ListenerRole = "listener"

const maxAdmitted = 1 << 16

// The texts of these errors are written to follow "PATH: ".
var (
	errInside  = errors.New("it leads into a mesh directory, which management may not use")
	errAbove   = errors.New("it contains a mesh directory, which management may not use")
	errTooMany = errors.New("management has named too many paths since the router started")
)

type pathKey [sha256.Size]byte

var (
	mu        sync.Mutex // guards the variables below; never held during I/O
	protected []string   // only grows, so that deleting an sslProfile does not expose its directory
	admitted  = map[pathKey]bool{}
)

// Protect records a directory that a router of this process uses.
func Protect(dir string) {
	dir = absolute(dir)
	mu.Lock()
	defer mu.Unlock()
	if !slices.Contains(protected, dir) {
		protected = append(protected, dir)
	}
}

// Protected reports whether dir is a directory that was given to Protect, under any name.
func Protected(dir string) bool {
	info, err := os.Stat(absolute(dir))
	return err == nil && anyProtected(func(dir string) bool { return is(dir, info) })
}

func anyProtected(match func(dir string) bool) bool {
	mu.Lock()
	dirs := protected
	mu.Unlock()
	return slices.ContainsFunc(dirs, match)
}

// Admit decides whether management may name a path. If so, Recheck applies to it from now on.
func Admit(path string) error {
	// Some attributes are trimmed or cleaned before use, which can change where they lead.
	trimmed := strings.TrimSpace(path)
	for _, p := range slices.Compact([]string{path, trimmed, absolute(path), absolute(trimmed)}) {
		info, _ := os.Stat(p) // nil for a file that is yet to be made
		if inside(p, info) {
			return errInside
		}
		if info != nil && anyProtected(func(dir string) bool { return contains(info, dir) }) {
			return errAbove
		}
	}
	keys := []pathKey{keyOf(path), keyOf(trimmed)}
	mu.Lock()
	defer mu.Unlock()
	for _, key := range keys {
		if len(admitted) >= maxAdmitted && !admitted[key] {
			return errTooMany
		}
		admitted[key] = true
	}
	return nil
}

// Recheck returns an [os.PathError] if management has named path or root, a directory above it, and
// path now leads into a mesh directory. Opened describes the open file; it is nil before opening.
func Recheck(root, path string, opened fs.FileInfo) error {
	keys := []pathKey{keyOf(root), keyOf(path)}
	mu.Lock()
	named := admitted[keys[0]] || admitted[keys[1]]
	mu.Unlock()
	if named && inside(path, opened) {
		return &os.PathError{Op: "open", Path: path, Err: errInside}
	}
	return nil
}

func keyOf(path string) pathKey { return sha256.Sum256([]byte(absolute(path))) }

func absolute(path string) string {
	if abs, err := filepath.Abs(path); err == nil {
		return abs
	}
	return path
}
