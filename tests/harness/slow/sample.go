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

// Diagonal skips, with -short, a cell of a matrix unless the sum of its coordinates is a multiple of n. If one dimension has at
// least n values, every combination of the other dimensions still runs.
func Diagonal(t testing.TB, n int, coordinates ...int) {
	t.Helper()
	sum := 0
	for _, c := range coordinates {
		sum += c
	}
	if testing.Short() && sum%n != 0 {
		t.Skipf(`a quick run has one in %d cells; "make test-all" has all`, n)
	}
}

// Size returns the first number with -short, and otherwise the second.
func Size(quick, full int) int {
	if testing.Short() {
		return quick
	}
	return full
}
