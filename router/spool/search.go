package spool

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"slices"

	"sluice/buffers"
	"sluice/links"
)

// There is no index of the jobs, so a search reads all files. It does so in its own goroutine and with its own file descriptors, and
// a queue only hands it the state of one file at a time.

// Search offers search the jobs that wait for the disk or are on it, including the finished ones whose files still exist. It calls
// pace after each read. If a file cannot be read, Search goes on, and returns an error in the end.
func (s *Spool) Search(ctx context.Context, search *links.Search, pace func()) (err error) {
	s.mu.Lock()
	queues := maps.Clone(s.queues)
	s.mu.Unlock()
	for _, key := range slices.Sorted(maps.Keys(queues)) {
		q := queues[key]
		newest := ""
		q.visit(ctx, func() { newest = q.searchIntake(search) })
		// Later files have only jobs that have come after the question, and senders may fill them faster than the search reads.
		for f := q.fileAfter(ctx, ""); f != nil && f.path <= newest; f = q.fileAfter(ctx, f.path) {
			// A file is gone if its last job has been finished meanwhile.
			if failure := f.search(ctx, search, pace); failure != nil && !errors.Is(failure, fs.ErrNotExist) {
				err = fmt.Errorf("some stored jobs cannot be read: %w", failure)
			}
		}
	}
	return err
}

// visit has the goroutine of the queue call f, and waits for that. It does nothing if the queue has ended, or ctx is done.
func (q *queue) visit(ctx context.Context, f func()) {
	if ctx.Err() != nil {
		return
	}
	done := make(chan struct{})
	visit := func() {
		defer close(done)
		f()
	}
	select {
	case q.visits <- visit:
		<-done
	case <-q.gone:
	case <-ctx.Done():
	}
}

// searchIntake returns the path of the newest file, or "" if there is none.
func (q *queue) searchIntake(search *links.Search) (newest string) {
	q.takeArrivals()
	place := links.Sighting{Stage: links.StageAwaitsDisk, Key: q.key}
	for _, a := range q.intake.waiting {
		search.Remaining(a.d, place)
		place.Ahead += a.d.Remaining()
	}
	for _, u := range q.intake.uploads {
		search.Remaining(u.d, place)
	}
	if n := len(q.segments); n > 0 {
		newest = q.segments[n-1].path
	}
	return newest
}

// A searchedFile is a copy of a segment's state. A search gives it up at the first read that fails, so segment.readAt never writes to it.
type searchedFile struct {
	segment
	ahead  int   // unfinished jobs of the queue before the next record
	offset int64 // journal.offset
}

// fileAfter returns the oldest file that is newer than the one with this path, or nil.
func (q *queue) fileAfter(ctx context.Context, path string) (f *searchedFile) {
	q.visit(ctx, func() {
		ahead := 0
		for _, s := range q.segments {
			if s.path > path {
				f = &searchedFile{segment{page: s.page, disk: s.disk, path: s.path, size: s.size}, ahead, q.offset}
				return
			}
			ahead += s.live
		}
	})
	return f
}

func (f *searchedFile) search(ctx context.Context, search *links.Search, pace func()) error {
	defer f.close()
	var records []record
	never := func(int64) bool { return false }
	for at := int64(firstAt); at < f.end && ctx.Err() == nil; pace() {
		list, chunk, err := f.read(records[:0], at, buffers.MaxChunk, nil, never)
		if errors.Is(err, errNoMemory) {
			list, chunk, err = f.readHead(records[:0], at)
		}
		switch {
		case errors.Is(err, errDamaged): // such jobs are never delivered
			at, err = f.skipDamage(at)
		case err == nil:
			for i := range list {
				f.examine(search, &list[i], chunk.Bytes())
			}
			chunk.Release(1)
			records, at = list, list[len(list)-1].at+list[len(list)-1].size
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// readHead is segment.read for a record that is larger than a chunk. It reads only its beginning, and so cannot verify it.
func (f *searchedFile) readHead(list []record, at int64) ([]record, *buffers.Chunk, error) {
	chunk := buffers.GetChunk(nil, buffers.MaxChunk)
	n, err := f.readAt(chunk.Bytes()[:buffers.MaxChunk], at)
	if err == nil && statedSize(chunk.Bytes()[:n], f.salt) > 0 {
		if r, ok := decodeRecord(chunk.Bytes()[:n], 0, ""); ok {
			r.at = at
			return append(list, r), chunk, nil
		}
	}
	chunk.Release(1)
	return list, nil, cmp.Or(err, errDamaged)
}

func (f *searchedFile) examine(search *links.Search, r *record, b []byte) {
	isFinished := f.isMarked(r.index)
	if head := b[r.from:r.to]; r.format == 0 && search.Matches(head) {
		found := links.Sighting{Stage: links.StageFinished, Head: head, Count: 1, Key: f.key, Topic: r.topic, Arrived: r.arrived - f.offset}
		if !isFinished {
			found.Stage, found.Ahead, found.IsStored = links.StageOnDisk, f.ahead, true
		}
		search.Found(found)
	}
	if !isFinished {
		f.ahead++
	}
}
