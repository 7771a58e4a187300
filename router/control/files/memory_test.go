package files

import (
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
)

// Reading a large file allocates its bytes and its text, and no more.
func TestReadText_Memory(t *testing.T) {
	const size = 8 << 20
	path := filepath.Join(t.TempDir(), "large")
	if err := os.WriteFile(path, []byte(strings.Repeat("[", size)), 0o600); err != nil {
		t.Fatal(err)
	}
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	text, err := ReadText(path, size)
	runtime.ReadMemStats(&after)
	if used := after.TotalAlloc - before.TotalAlloc; err != nil || len(text) != size || used > size*5/2 {
		t.Errorf("read %d bytes and allocated %d: %v", len(text), used, err)
	}
}
