package filewatch

import (
	"context"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"time"
)

const (
	pollInterval = time.Second
	// Files must be unchanged for settleTime, because tools write a certificate and its key separately.
	settleTime = 250 * time.Millisecond
	maxSettle  = 5 * time.Second
	// A failed reload is retried: its cause, such as a lack of descriptors, may lie outside the files.
	retryInterval = 10 * time.Second
)

// Run calls reload after any of the paths has changed, until ctx is done. A directory stands for
// its entries. The first poll always reloads, to cover changes made before Run.
//
// It calls report with nil when reload found new content, and once with each distinct error.
func Run(ctx context.Context, paths []string, reload func() (changed bool, err error), report func(error)) {
	var (
		loaded   snapshot
		loadedAt time.Time
		failure  error
	)
	for sleep(ctx, pollInterval) {
		current := stat(paths)
		if current.equal(loaded) && (failure == nil || time.Since(loadedAt) < retryInterval) {
			continue
		}
		loaded = settle(ctx, paths, current)
		if ctx.Err() != nil {
			return
		}
		changed, err := reload()
		if changed || (err != nil && (failure == nil || err.Error() != failure.Error())) {
			report(err)
		}
		loadedAt = time.Now()
		failure = err
	}
}

// settle waits for the files to stop changing, and returns their last state.
func settle(ctx context.Context, paths []string, last snapshot) snapshot {
	for start := time.Now(); time.Since(start) < maxSettle && sleep(ctx, settleTime); {
		current := stat(paths)
		if current.equal(last) {
			break
		}
		last = current
	}
	return last
}

func sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-ctx.Done():
		return false
	case <-time.After(d):
		return true
	}
}

// A snapshot holds metadata by path, with nil for an inaccessible file.
type snapshot map[string]fs.FileInfo

// stat returns a snapshot of the paths and of the entries of directories among them. It ignores errors, which the reload
// will meet and report.
func stat(paths []string) snapshot {
	s := make(snapshot, len(paths))
	for _, path := range paths {
		s[path], _ = os.Stat(path)
		if s[path] == nil || !s[path].IsDir() {
			continue
		}
		entries, _ := os.ReadDir(path)
		for _, e := range entries {
			name := filepath.Join(path, e.Name())
			s[name], _ = os.Stat(name)
		}
	}
	for _, info := range s {
		_ = os.SameFile(info, info) // Windows reads a file's identity at the first comparison, when it may have been replaced
	}
	return s
}

func (s snapshot) equal(other snapshot) bool {
	return maps.EqualFunc(s, other, func(a, b fs.FileInfo) bool {
		if a == nil || b == nil {
			return a == b
		}
		return os.SameFile(a, b) && a.Size() == b.Size() && a.ModTime().Equal(b.ModTime()) && ctime(a) == ctime(b)
	})
}
