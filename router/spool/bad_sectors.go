package spool

import (
	"io"
	"time"

	"sluice/amqp/clock"
)

// A read that fails is repeated, because the disk may come back. If it keeps failing although the disk can flush the same file, the
// file has bad sectors. These are then read as zeros, which makes their records damaged, and lets the queue go on.

const badSectorPatience = int64(time.Minute)

// A readFailure says since when, by clock.Now, the reads at an offset have failed. The zero value stands for none.
type readFailure struct{ at, since int64 }

// readAt reads records from the open file. It returns no error at the end of the file.
func (s *segment) readAt(b []byte, at int64) (int, error) {
	n, err := s.file.ReadAt(b, at)
	if err == nil || err == io.EOF {
		if at == s.failure.at {
			s.failure = readFailure{}
		}
		return n, nil
	}
	switch now := clock.Now(); {
	case s.hasBadSectors:
	case at != s.failure.at:
		s.failure = readFailure{at, now}
	case now-s.failure.since >= badSectorPatience:
		s.hasBadSectors = s.writePage(s.written) == nil && s.flush() == nil
	}
	if !s.hasBadSectors {
		return 0, err
	}
	return s.readPageByPage(b, at), nil
}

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
