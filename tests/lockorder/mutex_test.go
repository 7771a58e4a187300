package lockorder

import (
	"fmt"
	"maps"
	"os"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"unsafe"
)

type (
	root struct{ mu Mutex[root] }
	// middle has two locks, which their types tell apart.
	middle struct {
		first  Mutex[middle]
		second RWMutex[middle]
	}
	leaf     struct{ mu Mutex[leaf] }
	sibling  struct{ mu Mutex[sibling] }
	unlisted struct{ mu Mutex[unlisted] }
)

func TestMain(m *testing.M) {
	maps.Copy(classes, parse(`# a comment
lockorder.root.mu: lockorder.middle.first lockorder.middle.second lockorder.leaf.mu lockorder.sibling.mu
lockorder.middle.first: lockorder.middle.second lockorder.leaf.mu
lockorder.middle.second: lockorder.leaf.mu
lockorder.leaf.mu:
lockorder.sibling.mu:
`))
	os.Exit(m.Run())
}

type reader struct{ *RWMutex[middle] }

func (r reader) Lock()   { r.RLock() }
func (r reader) Unlock() { r.RUnlock() }

// trying takes a lock with TryLock.
type trying struct{ *Mutex[root] }

func (l trying) Lock() {
	if !l.TryLock() {
		panic("the lock is not free")
	}
}

// nest takes the locks one under the other, releases them, and returns the text of a panic.
func nest(locks ...sync.Locker) (text string) {
	defer func() {
		if p := recover(); p != nil {
			text = fmt.Sprint(p)
		}
	}()
	for _, l := range locks {
		l.Lock()
		defer l.Unlock()
	}
	return ""
}

func TestOrder(t *testing.T) {
	var (
		r, r2 root
		m     middle
		l     leaf
		s     sibling
		u     unlisted
	)
	violation := func(taken, held string) string {
		return "BUG: lockorder." + taken + " is locked under lockorder." + held + ", against the order in links/doc.go"
	}
	type locks = []sync.Locker
	for _, c := range []struct {
		name  string
		locks locks
		want  string
	}{
		{"in order", locks{&r.mu, &m.first, &m.second, &l.mu}, ""},
		{"skipping levels", locks{&r.mu, &l.mu}, ""},
		{"reader in order", locks{&m.first, reader{&m.second}, &l.mu}, ""},
		{"reversed", locks{&l.mu, &r.mu}, violation("root.mu", "leaf.mu")},
		{"siblings", locks{&r.mu, &s.mu, &l.mu}, violation("leaf.mu", "sibling.mu")},
		{"two of a class", locks{&r.mu, &r2.mu}, violation("root.mu", "root.mu")},
		{"the same twice", locks{&r.mu, &r.mu}, violation("root.mu", "root.mu")},
		{"fields reversed", locks{&m.second, &m.first}, violation("middle.first", "middle.second")},
		{"writer reversed", locks{&l.mu, &m.second}, violation("middle.second", "leaf.mu")},
		{"recursive reader", locks{reader{&m.second}, reader{&m.second}}, violation("middle.second", "middle.second")},
		{"TryLock reversed", locks{&r.mu, &l.mu, trying{&r2.mu}}, ""},
		{"under TryLock", locks{trying{&r.mu}, &r2.mu}, violation("root.mu", "root.mu")},
		{"above TryLock", locks{&s.mu, trying{&r.mu}, &l.mu}, violation("leaf.mu", "sibling.mu")},
		{"unlisted", locks{&u.mu}, "BUG: the lock of lockorder.unlisted is not in tests/lockorder/order.txt"},
	} {
		if got := nest(c.locks...); got != c.want {
			t.Errorf("%s: panic %q, want %q", c.name, got, c.want)
		}
	}
}

func TestReleaseInAnyOrder(t *testing.T) {
	var r root
	var l leaf
	r.mu.Lock()
	if r.mu.TryLock() {
		t.Fatal("TryLock took a lock that is held")
	}
	l.mu.Lock()
	r.mu.Unlock()
	if got := nest(&r.mu); !strings.Contains(got, "under lockorder.leaf.mu") {
		t.Errorf("with the leaf still held: panic %q", got)
	}
	l.mu.Unlock()
	if got := nest(&r.mu); got != "" {
		t.Errorf("with nothing held: panic %q", got)
	}
}

func TestReleaseByAnotherGoroutine(t *testing.T) {
	var r root
	r.mu.Lock()
	defer r.mu.Unlock()
	got := make(chan any)
	go func() {
		defer func() { got <- recover() }()
		r.mu.Unlock()
	}()
	if p := <-got; p != "BUG: lockorder.root.mu is unlocked by a goroutine that does not hold it" {
		t.Errorf("panic %q", p)
	}
}

// Goroutines that share a bucket do not see each other's locks, also while they wait for a Cond in a bubble.
func TestGoroutinesAreApart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var r root
		cond := sync.NewCond(&r.mu)
		started, finished := false, 0
		const n = 4 * len(buckets)
		for range n {
			go func() {
				var own, other leaf
				var m middle
				r.mu.Lock()
				for !started {
					cond.Wait()
				}
				finished++
				r.mu.Unlock()
				m.first.Lock()
				own.mu.Lock()
				if nest(&other.mu) == "" {
					t.Error("two leaves were locked at once")
				}
				<-t.Context().Done()
				own.mu.Unlock()
				m.first.Unlock()
			}()
		}
		synctest.Wait()
		r.mu.Lock()
		started = true
		cond.Broadcast()
		r.mu.Unlock()
		synctest.Wait()
		if got := nest(&r.mu); got != "" || finished != n {
			t.Errorf("panic %q; %d of %d goroutines had the lock", got, finished, n)
		}
	})
}

func TestSizes(t *testing.T) {
	if unsafe.Sizeof(Mutex[root]{}) != unsafe.Sizeof(sync.Mutex{}) || unsafe.Sizeof(RWMutex[root]{}) != unsafe.Sizeof(sync.RWMutex{}) {
		t.Error("a checked mutex differs in size from that of package sync")
	}
}

func BenchmarkNested(b *testing.B) {
	var r root
	var l leaf
	b.ReportAllocs()
	for b.Loop() {
		r.mu.Lock()
		l.mu.Lock()
		l.mu.Unlock() //nolint:staticcheck // the empty critical section is what is measured
		r.mu.Unlock()
	}
}
