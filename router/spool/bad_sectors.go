package spool

import (
	"io"
	"time"

	"sluice/amqp/clock"
)

// A read that fails is repeated, because the disk may come back. If it keeps failing although the disk can flush the same file, the
// file has bad sectors. These are then read as zeros, which makes their records damaged, and lets the queue go on.

const badSectorPatience = int64(time.Minute)

// A readFailure is the first read of a file that has failed, and has not succeeded since. The zero value stands for none.
type readFailure struct {
	at    int64
	since int64 // by clock.Now
}

// readAt reads records from the open file. It returns no error at the end of the file.
func (s *segment) readAt(b []byte, at int64) (int, error) {
	n, err := s.file.ReadAt(b, at)
	switch {
	case err == nil, err == io.EOF:
		if at == s.failure.at {
			s.failure = readFailure{}
		}
		return n, nil
	case s.failure.at == 0:
		s.failure = readFailure{at, clock.Now()}
	case clock.Now()-s.failure.since >= badSectorPatience && s.isWritable():
		n = s.readPageByPage(b, at)
		if s.isWritable() { // the disk may have failed meanwhile
			return n, nil
		}
	}
	return 0, err
}

func (s *segment) isWritable() bool { return s.writePage(s.written) == nil && s.flush() == nil }

func (s *segment) readPageByPage(b []byte, at int64) (n int) {
	for n < len(b) {
		from := at + int64(n)
		piece := b[n:min(len(b), n+int(pageBytes-from%pageBytes))]
		switch got, err := s.file.ReadAt(piece, from); {
		case err == io.EOF:
			return n + got
		case err != nil:
			clear(piece)
		}
		n += len(piece)
	}
	return n
}
