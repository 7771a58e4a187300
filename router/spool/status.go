package spool

import (
	"cmp"
	"maps"
	"net/url"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"sluice/amqp/clock"
)

// Counts say what has become of stored jobs since the router's start. Stored includes the jobs found on the disk at the start, and
// is the sum of the other fields and of the jobs that are still on the disk.
type Counts struct{ Stored, Done, DeadLetters, GivenUp, Damaged uint64 }

// A tally is Counts that may be changed and read from anywhere.
type tally struct {
	total *tally // that of the whole spool, or nil

	stored, deadLetters, givenUp, damaged atomic.Uint64
	accepted                              atomic.Uint64 // by workers, or as dead letters
}

func (t *tally) add(c Counts) {
	for ; t != nil && c != (Counts{}); t = t.total {
		t.stored.Add(c.Stored)
		t.accepted.Add(c.Done)
		t.deadLetters.Add(c.DeadLetters)
		t.givenUp.Add(c.GivenUp)
		t.damaged.Add(c.Damaged)
	}
}

func (t *tally) counts() Counts {
	accepted, deadLetters := t.accepted.Load(), t.deadLetters.Load()
	return Counts{t.stored.Load(), accepted - min(deadLetters, accepted), deadLetters, t.givenUp.Load(), t.damaged.Load()}
}

// tallyLocked returns the tally of a queue. It outlasts the queue, as long as there are not too many.
func (s *Spool) tallyLocked(key string) *tally {
	if s.tallies[key] == nil {
		if len(s.tallies) >= 2*maxQueues {
			maps.DeleteFunc(s.tallies, func(key string, _ *tally) bool { return s.queues[key] == nil })
		}
		s.tallies[key] = &tally{total: &s.total}
	}
	return s.tallies[key]
}

// NoteDeadLetter implements forward.Spool.
func (s *Spool) NoteDeadLetter(key string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.tallyLocked(key).add(Counts{DeadLetters: 1})
}

// Backlog returns how many jobs of an address are on the disk, and how many have not been sent to it. The receiver s may be nil.
func (s *Spool) Backlog(key string) (jobs, unsent int) {
	if s == nil {
		return 0, 0
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	q := s.queues[key]
	if q == nil {
		return 0, 0
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.status.Jobs, q.status.Unsent
}

// A QueueStatus describes the stored jobs of one address.
type QueueStatus struct {
	Key, Name string
	Counts
	Jobs     int   // on the disk
	Unsent   int   // on the disk, and not sent to the address
	Arriving int   // not on the disk yet, because it is full or fails
	Bytes    int64 // of its files
	Oldest   int64 // about when the oldest job arrived, by clock.Now; 0 if there is none

	Full     bool  // senders wait, because it has no room
	Err      error // why the disk cannot be written or read
	Orphaned bool  // the configuration has no queue for its jobs
}

// Damage describes the damaged files that the router has met since its start.
type Damage struct {
	Last string // the path of the latest; empty if there was none
	At   time.Time
}

func (s *Spool) noteDamage(path string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.damage = Damage{path, time.Now()}
}

// A Status describes a spool.
type Status struct {
	InUse           bool // the router has a directory for its jobs, or has found another router's
	Directory       string
	Bytes, Capacity int64
	Limit           int64
	Counts
	Queues []QueueStatus // by key, including some that are empty now
	Damage Damage
	// Abandoned has the ids of the routers that have left jobs in the same directory, and are not running.
	Abandoned []string
}

// Status returns the present figures. The receiver s may be nil.
func (s *Spool) Status() (st Status) {
	if s == nil || s.Directory == "" {
		return st
	}
	st.Abandoned = s.others.abandoned(s)
	st.Directory, st.Limit, st.Counts = s.Directory, s.files.room.limit, s.total.counts()
	st.Bytes, st.Capacity = s.files.room.usage()
	s.mu.Lock()
	st.InUse, st.Damage = s.isOpen || len(st.Abandoned) > 0, s.damage
	queues, tallies := maps.Clone(s.queues), maps.Clone(s.tallies)
	s.mu.Unlock()
	for key, t := range tallies {
		var row QueueStatus
		if q := queues[key]; q != nil {
			q.mu.Lock()
			row = q.status
			q.mu.Unlock()
			row.Oldest = cmp.Or(q.feeder.link.oldest(), row.Oldest)
			if row.Oldest == 0 && row.Jobs > 0 { // they have just got their outcomes
				row.Oldest = clock.Now()
			}
		}
		row.Key, row.Name, row.Counts = key, publicName(key), t.counts()
		st.Queues = append(st.Queues, row)
	}
	slices.SortFunc(st.Queues, func(a, b QueueStatus) int { return strings.Compare(a.Key, b.Key) })
	return st
}

// otherRouters has the ids under which the directory has jobs that no router is working on. It is safe for concurrent use.
type otherRouters struct {
	ids     atomic.Pointer[[]string]
	foundAt atomic.Pointer[time.Time]
}

// reviewInterval is how often the router checks whether abandoned jobs are still there.
const reviewInterval = time.Minute

func (o *otherRouters) find(s *Spool) {
	var ids []string
	names, _ := s.Disk.List(s.Directory) // a directory that is missing has none
	for _, name := range names {
		escaped, isSpool := strings.CutSuffix(name, directorySuffix)
		if id, err := url.QueryUnescape(escaped); isSpool && err == nil && id != s.RouterID && isAbandoned(s.Disk, filepath.Join(s.Directory, name)) {
			ids = append(ids, id)
		}
	}
	o.ids.Store(&ids)
	o.foundAt.Store(new(time.Now()))
}

func isAbandoned(disk Disk, dir string) bool {
	names, _ := disk.List(dir)
	if !slices.ContainsFunc(names, func(name string) bool { return strings.HasSuffix(name, jobsSuffix) }) {
		return false
	}
	unlock, err := disk.Lock(filepath.Join(dir, lockName))
	if err == nil {
		unlock()
	}
	return err == nil
}

func (o *otherRouters) abandoned(s *Spool) []string {
	if ids := o.ids.Load(); ids == nil || len(*ids) == 0 {
		return nil
	}
	if time.Since(*o.foundAt.Load()) >= reviewInterval {
		o.find(s)
	}
	return *o.ids.Load()
}
