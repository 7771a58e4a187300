package spool

import (
	"cmp"
	"errors"

	"sluice/buffers"
)

// This file reads the jobs of a journal in their order of arrival.

// A position is that of the next record to read.
type position struct {
	segment int // index in journal.segments
	at      int64
	index   int
}

// forget is called before the segment at index i is removed.
func (p *position) forget(i int) {
	switch {
	case i < p.segment:
		p.segment--
	case i == p.segment:
		*p = position{segment: i, at: firstAt}
	}
}

// reading returns the segment that has the next record, or nil.
func (j *journal) reading() *segment {
	if j.reader.segment < len(j.segments) {
		return j.segments[j.reader.segment]
	}
	return nil
}

// A place is where a job is on the disk.
type place struct {
	segment *segment
	at      uint32
	index   uint16
	units   uint16 // its size in unitBytes, rounded up, but at most maxUnits
}

const (
	unitBytes = 256
	maxUnits  = buffers.MaxChunk / unitBytes
)

// A reader is who takes the jobs of a journal.
type reader interface {
	// memory returns the quota to which the buffers are charged.
	memory() *buffers.Holder
	// fits reports whether a large job may be read now.
	fits(size int64) bool
	// take is given an unfinished job, which borrows from the chunk. It reports whether it wants another.
	take(p place, r *record, chunk *buffers.Chunk) (more bool)
	// lost is told of jobs that have been marked because their records are damaged.
	lost(s *segment, jobs int)
}

// readOn reads about want bytes, and gives the unfinished jobs among them to the reader. It reports whether it has advanced. The records
// are scratch space.
func (j *journal) readOn(to reader, want int64, records *[]record, now int64) (advanced bool, err error) {
	s, p := j.reading(), &j.reader
	switch {
	case s == nil, p.at >= s.end && !s.sealed:
		return false, nil
	case p.at >= s.end:
		j.lose(to, s, p.index, s.count)
		s.passedAt, *p = now, position{segment: p.segment + 1, at: firstAt}
		j.noteChange(s) // which closes the file
		return true, nil
	}
	list, chunk, err := s.read((*records)[:0], p.at, want, to.memory(), to.fits)
	if errors.Is(err, errDamaged) {
		at, err := s.skipDamage(p.at)
		if err == nil {
			p.at = at
		}
		if at >= s.end && !s.sealed { // so that the next call counts the loss
			j.seal()
		}
		return err == nil, err
	} else if err != nil {
		return false, err
	}
	defer chunk.Release(1)
	*records = list
	for i := range list {
		r := &list[i]
		p.at = r.at + r.size
		if r.index < p.index || r.index >= s.count {
			continue
		}
		j.lose(to, s, p.index, r.index)
		p.index = r.index + 1
		units := uint16(min(r.size/unitBytes+1, maxUnits))
		if !s.isMarked(r.index) && !to.take(place{s, uint32(r.at), uint16(r.index), units}, r, chunk) {
			break
		}
	}
	return true, nil
}

// readAgain gives the reader a job that readOn has passed. It returns errDamaged if the job has been lost meanwhile.
func (j *journal) readAgain(to reader, p place, take func(*record, *buffers.Chunk)) error {
	s, index := p.segment, int(p.index)
	var scratch [1]record
	list, chunk, err := s.read(scratch[:0], cmp.Or(s.moved[index], int64(p.at)), int64(p.units)*unitBytes, to.memory(), to.fits)
	j.noteChange(s) // which closes the file
	if err == nil {
		defer chunk.Release(1)
		if list[0].index == index {
			take(&list[0], chunk)
			return nil
		}
		err = errDamaged
	}
	if errors.Is(err, errDamaged) {
		j.lose(to, s, index, index+1)
	}
	return err
}

// lose gives up the unfinished jobs of a segment from one index up to another, because their records are damaged.
func (j *journal) lose(to reader, s *segment, from, until int) {
	n := 0
	for i := from; i < until; i++ {
		if j.finish(s, i) {
			n++
		}
	}
	if n > 0 {
		s.damaged = true
		to.lost(s, n)
	}
}
