package slow

import (
	"hash/crc32"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
)

type matrix struct {
	oneIn uint32
	begun atomic.Bool
}

var matrices sync.Map // by the name of the test

// Matrix marks a test with many or large subtests (cells). With -short, Cell lets the first of them run, and about one in n
// of the others.
func Matrix(t testing.TB, n uint32) { matrices.Store(t.Name(), &matrix{oneIn: n}) }

// Cell skips a subtest of a test marked with Matrix, unless the subtest is in the sample. It does nothing in other tests, or
// without -short.
func Cell(t testing.TB) {
	t.Helper()
	test, _, _ := strings.Cut(t.Name(), "/")
	found, _ := matrices.Load(test)
	m, sampled := found.(*matrix)
	if !sampled || !testing.Short() {
		return
	}
	first := !m.begun.Swap(true)
	if !first && crc32.ChecksumIEEE([]byte(t.Name()))%m.oneIn != 0 {
		t.Skipf(`a quick run has one in %d cells; "make test-all" has all`, m.oneIn)
	}
}
