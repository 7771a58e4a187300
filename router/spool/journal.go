package spool

import (
	"cmp"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"sluice/amqp/clock"
	"sluice/buffers"
)

const (
	jobsSuffix    = ".jobs"
	newSuffix     = ".new"
	damagedSuffix = ".damaged"

	// Marks are written after writeInterval, or when there are maxUnwrittenMarks, and are flushed after flushInterval. These bound the
	// repeats after a crash and after a power cut.
	writeInterval     = int64(100 * time.Millisecond)
	maxUnwrittenMarks = 1000
	flushInterval     = int64(time.Second)

	// A file is rewritten when at most one job in sparseDivisor is left, and the reader has left it compactDelay ago.
	sparseDivisor = 4
	compactDelay  = int64(2 * time.Second)
)

// earliestDate is a time before which the clock of the system is taken to be unset.
var earliestDate = time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)

// A directory is what the journals of one router have in common.
type directory struct {
	disk   Disk
	path   string
	room   room
	newest atomic.Uint64 // the highest number of a file
}

func newDirectory(disk Disk, path string, limit int64) *directory {
	return &directory{disk: disk, path: path, room: room{limit: limit, capacity: limit, tenants: make(map[string]int64)}}
}

// measure looks at the free space. If that is unknown, a full disk shows as a failed write.
func (d *directory) measure() {
	if free, total, err := d.disk.Space(d.path); err == nil {
		d.room.setSpace(free, total)
	}
}

func (d *directory) newPath(key string) string {
	hash := sha256.Sum256([]byte(key))
	return filepath.Join(d.path, fmt.Sprintf("%x-%016x%s", hash[:8], d.newest.Add(1), jobsSuffix))
}

// load returns the journals in the directory by key, and the paths of the files that it has found unreadable as a whole.
func (d *directory) load() (journals map[string]*journal, unreadable []string, err error) {
	names, err := d.disk.List(d.path)
	if err != nil {
		return nil, nil, err
	}
	journals = make(map[string]*journal)
	for _, name := range names { // which sort by address, and then by age
		stem, _, _ := strings.Cut(name, ".")
		_, digits, _ := strings.Cut(stem, "-")
		number, err := strconv.ParseUint(digits, 16, 63)
		if err != nil {
			continue
		}
		d.newest.Store(max(d.newest.Load(), number))
		path := filepath.Join(d.path, name)
		if strings.HasSuffix(name, newSuffix) {
			_ = d.disk.Remove(path) // the next start tries again
		}
		if name != stem+jobsSuffix {
			continue
		}
		switch s, err := loadSegment(d.disk, path); {
		case errors.Is(err, errDamaged) && s.size <= firstAt: // it was being created
			_ = d.disk.Remove(path)
		case errors.Is(err, errDamaged):
			unreadable = append(unreadable, path)
			_ = d.disk.Rename(path, path+damagedSuffix)
		case s != nil && s.sealed: // only its flush can have failed, which journal.maintain repeats
			if journals[s.key] == nil {
				journals[s.key] = d.newJournal(s.key)
			}
			journals[s.key].adopt(s)
		default:
			return nil, nil, fmt.Errorf("%s: %w", path, err)
		}
	}
	d.measure()
	return journals, unreadable, nil
}

// A journal is the files of one queue. It knows nothing of links and addresses.
type journal struct {
	*directory
	key    string
	share  share
	offset int64 // the queue's clock minus clock.Now

	segments []*segment // oldest first
	live     int        // jobs in them
	reader   position

	changed   []*segment // their pages are not durable, or they are finished
	newMarks  int        // that are not written
	renamed   bool       // the directory has changed since its last flush
	writtenAt int64      // when maintain has last written, by clock.Now
	flushedAt int64
}

func (d *directory) newJournal(key string) *journal {
	return &journal{directory: d, key: key, offset: int64(time.Hour) - clock.Now(), reader: position{at: firstAt}}
}

// adopt appends a segment from before the restart. The time for which the router was down counts only if the clock of the system was
// set, and has not gone back. A job is thus delivered late rather than discarded early.
func (j *journal) adopt(s *segment) {
	now, then := s.written, time.UnixMilli(s.wallMillis)
	if then.After(earliestDate) {
		now += int64(max(time.Since(then), 0))
	}
	if offset := now - clock.Now(); len(j.segments) == 0 || offset > j.offset {
		j.offset = offset
	}
	if s.ofTenant {
		j.joinTenant()
	}
	j.segments, j.live = append(j.segments, s), j.live+s.live
	j.room.add(&j.share, s.size)
	if s.unwritten || s.live == 0 {
		j.noteChange(s)
	}
}

// joinTenant counts the queue towards the share of the tenant that its name begins with.
func (j *journal) joinTenant() {
	if j.share.tenant == "" {
		tenant, _, _ := strings.Cut(publicName(j.key), "/")
		j.room.setTenant(&j.share, cmp.Or(tenantOfSubscription(j.key), tenant+"/"))
	}
}

// create makes a file that is not among the segments yet. The caller has taken its room.
func (j *journal) create(suffix string, now int64) (s *segment, err error) {
	s = &segment{disk: j.disk, path: j.newPath(j.key) + suffix, size: firstAt}
	const nonZero = 0x01010101 // so that zeros never look like a record
	s.page = page{key: j.key, ofTenant: j.share.tenant != "", salt: rand.Uint32() | nonZero, end: firstAt, began: now + j.offset}
	s.file, err = j.disk.Create(s.path)
	return s, err
}

// discard deletes a file that is not among the segments, and returns its room.
func (j *journal) discard(s *segment) {
	s.close()
	_ = j.disk.Remove(s.path) // the next start tries again
	j.room.add(&j.share, -s.size)
}

// active returns the segment that takes new jobs, or nil.
func (j *journal) active() *segment {
	if n := len(j.segments); n > 0 && !j.segments[n-1].sealed {
		return j.segments[n-1]
	}
	return nil
}

func (j *journal) seal() {
	if s := j.active(); s != nil {
		s.sealed, s.unwritten = true, true
		j.noteChange(s)
	}
}

// finish marks a job that has its final outcome, and reports whether that is news.
func (j *journal) finish(s *segment, index int) bool {
	if !s.mark(index) {
		return false
	}
	j.live--
	j.newMarks++
	j.noteChange(s)
	return true
}

func (j *journal) noteChange(s *segment) {
	if !s.listed {
		s.listed, j.changed = true, append(j.changed, s)
	}
}

// isSettled reports whether maintain has nothing to do.
func (j *journal) isSettled() bool { return len(j.changed) == 0 && !j.renamed }

// maintain writes and flushes the pages when that is due, or at once if forced. It deletes the files without jobs, and reports whether
// there were any. After a failure it tries again later: the worst that a lost mark causes is a repeat.
func (j *journal) maintain(now int64, forced bool) (freed bool) {
	writes := forced || j.newMarks >= maxUnwrittenMarks || now-j.writtenAt >= writeInterval/2
	flushes := forced || (writes && now-j.flushedAt >= flushInterval-writeInterval)
	if writes {
		j.writtenAt, j.newMarks = now, 0
	}
	if flushes {
		j.flushedAt = now
	}
	j.changed = slices.DeleteFunc(j.changed, func(s *segment) bool {
		if s.sealed && s.live == 0 && j.remove(s) {
			freed = true
			return true
		}
		if writes && s.unwritten {
			_ = s.writePage(now + j.offset)
		}
		if flushes && s.unflushed {
			_ = s.flush()
		}
		s.listed = s.unwritten || s.unflushed || (s.sealed && s.live == 0)
		if !s.listed && s.sealed && s != j.reading() {
			s.close()
		}
		return !s.listed
	})
	if flushes && j.renamed {
		j.renamed = j.disk.FlushDirectory(j.path) != nil
	}
	return freed
}

// remove takes a finished segment off the disk, and reports whether it could.
func (j *journal) remove(s *segment) bool {
	s.close()
	var err error
	if s.damaged {
		err = j.disk.Rename(s.path, s.path+damagedSuffix)
	} else {
		err = j.disk.Remove(s.path)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return false
	}
	i := slices.Index(j.segments, s)
	j.reader.forget(i)
	j.segments, j.renamed = slices.Delete(j.segments, i, i+1), true
	j.room.add(&j.share, -s.size)
	return true
}

// compactOne rewrites a file in which only a few jobs are left, so that failing jobs do not keep the space of finished ones. It reports
// whether it has freed any.
func (j *journal) compactOne(now int64) (freed bool) {
	for _, s := range j.segments[:j.reader.segment] {
		isSparse := s.live > 0 && s.live*sparseDivisor <= cmp.Or(len(s.moved), s.count) && s.size > sparseDivisor*firstAt
		if isSparse && !s.damaged && now-s.passedAt >= compactDelay {
			s.passedAt = now
			return j.compact(s, now) == nil
		}
	}
	return false
}

// compact replaces the file of a sealed segment by one with only its unfinished jobs.
func (j *journal) compact(s *segment, now int64) (err error) {
	next := &segment{page: s.page, disk: j.disk, path: s.path + newSuffix, live: s.live, moved: make(map[int]int64), listed: s.listed}
	next.end = firstAt
	if next.file, err = j.disk.Create(next.path); err != nil {
		return err
	}
	if err = s.copyUnfinished(next); err == nil {
		err = next.flushWithBothPages(now + j.offset)
	}
	next.close()
	s.close()
	if err == nil {
		err = j.disk.Rename(next.path, s.path)
	}
	if err != nil {
		j.discard(next)
		return err
	}
	j.room.add(&j.share, next.end-s.size)
	next.path, next.size, next.passedAt = s.path, next.end, now
	*s, j.renamed = *next, true
	return nil
}

func (s *segment) copyUnfinished(to *segment) error {
	var list []record
	isSmall := func(size int64) bool { return size <= commitBytes } // a larger job would take memory that nothing accounts for
	for at := int64(firstAt); at < s.end; {
		records, chunk, err := s.read(list[:0], at, buffers.MaxChunk, nil, isSmall)
		if err != nil {
			return err
		}
		for _, r := range records {
			at = r.at + r.size
			if !s.isMarked(r.index) && err == nil {
				end := int64(r.to + checksumBytes)
				_, err = to.file.WriteAt(chunk.Bytes()[end-r.size:end], to.end)
				to.moved[r.index], to.end = to.end, to.end+r.size
			}
		}
		chunk.Release(1)
		if err != nil {
			return err
		}
		list = records
	}
	return nil
}

// close makes the marks durable, and closes the files.
func (j *journal) close(now int64) {
	j.seal()
	j.maintain(now, true)
	for _, s := range j.segments {
		s.close()
	}
}
