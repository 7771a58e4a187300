package server

import (
	"context"
	"maps"
	"slices"
	"sync"
)

// Tasks are the goroutines that a router waits for when it ends. The zero Tasks queues them until Begin.
type Tasks struct {
	wg sync.WaitGroup

	mu      sync.Mutex                 // guards the fields below
	cancels map[any]context.CancelFunc // by owner
	queued  []func()
	begun   bool
	closed  bool
}

// Go runs f in a goroutine. It returns false once the router is shutting down.
func (t *Tasks) Go(f func(context.Context)) bool { return t.start(&f, f) }

// start is like Go, but the task can also be ended with cancel(owner).
func (t *Tasks) start(owner any, f func(context.Context)) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.closed {
		return false
	}
	if t.cancels == nil {
		t.cancels = map[any]context.CancelFunc{}
	}
	ctx, cancel := context.WithCancel(context.Background())
	t.cancels[owner] = cancel
	t.queued = append(t.queued, func() {
		defer t.cancel(owner)
		f(ctx)
	})
	t.launch()
	return true
}

func (t *Tasks) launch() {
	if t.begun {
		for _, f := range t.queued {
			t.wg.Go(f)
		}
		t.queued = nil
	}
}

func (t *Tasks) cancel(owner any) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if cancel := t.cancels[owner]; cancel != nil {
		delete(t.cancels, owner)
		cancel()
	}
}

// Begin starts the queued tasks.
func (t *Tasks) Begin() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.begun = true
	t.launch()
}

// close makes Go refuse new tasks, and returns the functions that cancel the existing tasks.
func (t *Tasks) close() []context.CancelFunc {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.closed = true
	return slices.Collect(maps.Values(t.cancels))
}

// end cancels all tasks and waits for them.
func (t *Tasks) end() {
	for _, cancel := range t.close() {
		cancel()
	}
	t.wg.Wait()
}
