package spool

import (
	"cmp"
	"errors"
	"hash/crc32"
	"sync"
)

// This file appends jobs to a journal. Whatever has arrived goes into one batch, which takes one flush.

const (
	// segmentBytes is the size from which a file takes no further batch. In a small spool that is one part in segmentDivisor.
	segmentBytes   = 16 << 20
	segmentDivisor = 32
	// commitBytes is the size from which a batch takes no further job, and also that of a single write.
	commitBytes = 1 << 20

	// A file is extended by zeroBytes ahead of batches up to smallBatchBytes. Their flushes then change no metadata, which saves a
	// write to the disk.
	zeroBytes       = 64 << 10
	smallBatchBytes = 2 * pageBytes
)

var (
	errNoRoom = errors.New("the queue has used up its share of the spool")
	zeros     [pageBytes]byte
)

// batchBuffers has the memory for writing batches. A queue that kept its own would hold up to commitBytes that no quota counts.
var batchBuffers = sync.Pool{New: func() any { return new([]byte) }}

// A recordWriter appends records to a file through a buffer.
type recordWriter struct {
	to     *segment
	buffer []byte
	at     int64 // the offset of the buffer in the file
	count  int   // of the file's records, including the new ones
	err    error // the first failure

	head [headBytes]byte // of the current record
	sum  uint32          // of its body so far
}

func (w *recordWriter) end() int64 { return w.at + int64(len(w.buffer)) }

// begin begins a record whose message has the given size.
func (w *recordWriter) begin(p *past, messageBytes int64) {
	putHead(w.head[:], w.to.salt, w.count, p, messageBytes)
	w.buffer = append(append(w.buffer, w.head[:]...), p.topic...)
	w.sum = crc32.Checksum(w.buffer[len(w.buffer)-len(p.topic):], castagnoli)
}

// write adds bytes of the message.
func (w *recordWriter) write(b []byte) {
	w.sum = crc32.Update(w.sum, castagnoli, b)
	if len(w.buffer)+len(b) > commitBytes+pageBytes {
		w.drain()
	}
	if len(b) > commitBytes {
		w.put(b)
	} else {
		w.buffer = append(w.buffer, b...)
	}
}

func (w *recordWriter) finish() {
	w.buffer = le.AppendUint32(w.buffer, crc32.Update(w.sum, castagnoli, w.head[:]))
	w.count++
}

func (w *recordWriter) drain() {
	w.put(w.buffer)
	w.buffer = w.buffer[:0]
}

func (w *recordWriter) put(b []byte) {
	if w.err == nil && len(b) > 0 {
		_, w.err = w.to.file.WriteAt(b, w.at)
	}
	w.at += int64(len(b))
}

// A batch is the records that the next flush makes durable.
type batch struct {
	recordWriter
	journal *journal
	taken   int64   // room beyond the size of the file
	memory  *[]byte // from batchBuffers
}

// beginBatch returns a batch with room for at least so many records and bytes, or errNoRoom.
func (j *journal) beginBatch(records int, bytes, now int64) (batch, error) {
	_, capacity := j.room.usage()
	s := j.active()
	if s != nil && (s.count+records > maxRecords || s.end >= min(segmentBytes, max(capacity/segmentDivisor, zeroBytes))) {
		j.seal()
		s = nil
	}
	missing := firstAt + bytes
	if s != nil {
		missing = s.end + bytes - s.size
	}
	taken := j.room.take(&j.share, missing, missing+min(commitBytes, capacity/segmentDivisor), j.live == 0)
	if taken < missing {
		return batch{}, errNoRoom
	}
	if s == nil {
		var err error
		if s, err = j.addSegment(now); err != nil {
			j.room.add(&j.share, firstAt-taken)
			return batch{}, err
		}
		taken -= firstAt
	}
	memory, _ := batchBuffers.Get().(*[]byte)
	return batch{recordWriter{to: s, buffer: *memory, at: s.end, count: s.count}, j, taken, memory}, nil
}

// addSegment appends an empty file. Its pages are durable before any record is written, so a file without them has lost no job.
func (j *journal) addSegment(now int64) (*segment, error) {
	s, err := j.create("", now)
	if err == nil {
		err = s.flushWithBothPages(now + j.offset)
	}
	if err == nil {
		err = j.disk.FlushDirectory(j.path)
	}
	if err != nil {
		j.discard(s)
		return nil, err
	}
	j.segments = append(j.segments, s)
	return s, nil
}

// fits reports whether the batch has room for so many more records and bytes.
func (b *batch) fits(records int, bytes int64) bool {
	return b.count+records <= maxRecords && b.end()+bytes <= b.to.size+b.taken
}

// commit writes and flushes the batch. After a failed flush the system may have dropped the data, and may yet report success for the
// next one. So the file is sealed without the batch, which has to be written to another.
func (b *batch) commit() error {
	j, s := b.journal, b.to
	b.drain()
	*b.memory, b.buffer = b.buffer, nil
	batchBuffers.Put(b.memory)
	size := max(s.size, b.at)
	if b.err == nil && b.at >= s.size && b.at-s.end <= smallBatchBytes {
		size = b.writeZeros()
	}
	j.room.add(&j.share, size-s.size-b.taken)
	s.size = size
	if b.err == nil {
		b.err = s.flush()
	}
	if b.err != nil {
		j.seal()
		return b.err
	}
	added := b.count - s.count
	s.count, s.end, s.live, s.unwritten = b.count, b.at, s.live+added, true
	j.live += added
	j.noteChange(s)
	return nil
}

// writeZeros extends the file if there is room, and returns its size. It writes page by page, or the system would later count larger
// units as changed.
func (b *batch) writeZeros() int64 {
	from := (b.at + pageBytes - 1) / pageBytes * pageBytes
	if from+zeroBytes > b.to.size+b.taken {
		return b.at
	}
	for at := from; at < from+zeroBytes; at += pageBytes {
		if _, err := b.to.file.WriteAt(zeros[:], at); err != nil {
			break
		}
	}
	return from + zeroBytes
}

// A draft is a file for one job whose size is not known yet. It takes its place in the journal when it is complete.
type draft struct {
	recordWriter
	journal      *journal
	past         past
	messageBytes int64
}

// beginDraft returns a draft whose message begins with front, or errNoRoom.
func (j *journal) beginDraft(p past, front []byte, now int64) (*draft, error) {
	size := int64(firstAt + recordOverhead + len(p.topic) + len(front))
	if j.room.take(&j.share, size, size, j.live == 0) == 0 {
		return nil, errNoRoom
	}
	s, err := j.create(newSuffix, now)
	s.size = size
	if err != nil {
		j.discard(s)
		return nil, err
	}
	d := &draft{recordWriter{to: s, at: firstAt}, j, p, int64(len(front))}
	d.begin(&p, 0)
	d.write(front)
	d.drain()
	return d, nil
}

// add writes more of the message, or returns errNoRoom.
func (d *draft) add(b []byte) error {
	j, n := d.journal, int64(len(b))
	if j.room.take(&j.share, n, n, j.live == 0) < n {
		return errNoRoom
	}
	d.to.size, d.messageBytes = d.to.size+n, d.messageBytes+n
	d.sum = crc32.Update(d.sum, castagnoli, b)
	d.put(b)
	return d.err
}

// commit makes the job durable, as the newest of its journal. After a failure the caller discards the file.
func (d *draft) commit(now int64) error {
	j, s := d.journal, d.to
	putHead(d.head[:], s.salt, 0, &d.past, d.messageBytes)
	d.finish()
	d.drain()
	s.count, s.end, s.live, s.sealed = 1, d.at, 1, true
	_, err := s.file.WriteAt(d.head[:], firstAt)
	if err = cmp.Or(d.err, err); err == nil {
		err = s.flushWithBothPages(now + j.offset)
	}
	s.close()
	if err != nil {
		return err
	}
	path := j.newPath(j.key)
	if err := j.disk.Rename(s.path, path); err != nil {
		return err
	}
	s.path = path
	if err := j.disk.FlushDirectory(j.path); err != nil {
		return err
	}
	j.seal()
	j.segments, j.live = append(j.segments, s), j.live+1
	return nil
}
