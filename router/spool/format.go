package spool

import (
	"encoding/binary"
	"errors"
	"hash/crc32"
)

// This file encodes and decodes the pages and records that doc.go describes.

const (
	magic         = "sluice"
	formatVersion = 1

	pageBytes  = 4096
	firstAt    = 2 * pageBytes // the offset of the first record
	maxRecords = 24000
	keyAt      = 56
	marksAt    = pageBytes - maxRecords/8
	maxKey     = marksAt - keyAt

	headBytes     = 36
	checksumBytes = 4
	// recordOverhead is the size of a record without its topic and message.
	recordOverhead = headBytes + checksumBytes

	flagSealed   = 1
	flagOfTenant = 2
)

var (
	castagnoli = crc32.MakeTable(crc32.Castagnoli)
	le         = binary.LittleEndian

	errDamaged     = errors.New("the data is damaged")
	errNewerFormat = errors.New("a newer release of sluice has written the file; run that release until its stored jobs are done")
)

// A page is the state of a file. Its times are by the queue's clock, except for wallMillis.
type page struct {
	key      string
	ofTenant bool
	salt     uint32

	count  int   // of flushed records
	end    int64 // of the last of them
	sealed bool  // no record will be added

	began, written int64
	wallMillis     int64

	marks [maxRecords / 8]byte
}

func (p *page) encode(b *[pageBytes]byte) {
	var flags uint16
	if p.sealed {
		flags |= flagSealed
	}
	if p.ofTenant {
		flags |= flagOfTenant
	}
	copy(b[4:], magic)
	le.PutUint16(b[10:], formatVersion)
	le.PutUint32(b[12:], p.salt)
	le.PutUint32(b[16:], uint32(p.count))
	le.PutUint64(b[20:], uint64(p.end))
	le.PutUint64(b[28:], uint64(p.began))
	le.PutUint64(b[36:], uint64(p.written))
	le.PutUint64(b[44:], uint64(p.wallMillis))
	le.PutUint16(b[52:], flags)
	le.PutUint16(b[54:], uint16(len(p.key)))
	copy(b[keyAt:], p.key)
	copy(b[marksAt:], p.marks[:])
	le.PutUint32(b[:], crc32.Checksum(b[4:], castagnoli))
}

// decodePage returns errDamaged or errNewerFormat unless b is a page of this version.
func decodePage(b *[pageBytes]byte) (*page, error) {
	if crc32.Checksum(b[4:], castagnoli) != le.Uint32(b[:]) || string(b[4:10]) != magic {
		return nil, errDamaged
	}
	if le.Uint16(b[10:]) > formatVersion {
		return nil, errNewerFormat
	}
	count, end, flags, keyLength := le.Uint32(b[16:]), le.Uint64(b[20:]), le.Uint16(b[52:]), le.Uint16(b[54:])
	if count > maxRecords || end < firstAt || end > maxFileBytes || keyLength == 0 || keyLength > maxKey {
		return nil, errDamaged
	}
	p := &page{
		key: string(b[keyAt:][:keyLength]), ofTenant: flags&flagOfTenant != 0, salt: le.Uint32(b[12:]),
		count: int(count), end: int64(end), sealed: flags&flagSealed != 0,
		began: int64(le.Uint64(b[28:])), written: int64(le.Uint64(b[36:])), wallMillis: int64(le.Uint64(b[44:])),
	}
	copy(p.marks[:], b[marksAt:])
	return p, nil
}

// maxFileBytes is more than a full file and the largest job together. Offsets therefore fit into 32 bits.
const maxFileBytes = 1 << 31

// A past is the metadata that is stored with a job. In a record, the times are by the queue's clock.
type past struct {
	topic              string
	format             uint32
	tenantDepth, moves uint8
	arrived, expires   int64
}

// putHead writes the head of a record whose message has the given size.
func putHead(b []byte, salt uint32, index int, p *past, messageBytes int64) {
	le.PutUint32(b, salt)
	le.PutUint32(b[4:], uint32(recordOverhead+int64(len(p.topic))+messageBytes))
	le.PutUint32(b[8:], p.format)
	le.PutUint16(b[12:], uint16(index))
	b[14], b[15] = p.tenantDepth, p.moves
	le.PutUint32(b[16:], uint32(len(p.topic)))
	le.PutUint64(b[20:], uint64(p.arrived))
	le.PutUint64(b[28:], uint64(p.expires))
}

// A record is one job, as it has been read.
type record struct {
	past
	at, size int64 // in the file
	index    int
	from, to int // the message in the buffer that was read
}

// statedSize returns the size of the record that b claims to begin with, or 0 if b does not begin like a record.
func statedSize(b []byte, salt uint32) int64 {
	if len(b) < headBytes || le.Uint32(b) != salt || le.Uint32(b[4:]) < recordOverhead {
		return 0
	}
	return int64(le.Uint32(b[4:]))
}

// decodeRecords appends the intact records at the front of b, which has been read from the offset at.
func decodeRecords(list []record, b []byte, at int64, salt uint32) []record {
	topic := "" // consecutive records mostly have the same, and then share its memory
	for i := 0; ; {
		size := statedSize(b[i:], salt)
		if size == 0 || size > int64(len(b)-i) {
			return list
		}
		head, end := b[i:i+headBytes], i+int(size)-checksumBytes
		sum := crc32.Update(crc32.Checksum(b[i+headBytes:end], castagnoli), castagnoli, head)
		r, ok := decodeRecord(b[:end], i, topic)
		if !ok || sum != le.Uint32(b[end:]) {
			return list
		}
		r.at, topic = at+int64(i), r.topic
		list = append(list, r)
		i += int(size)
	}
}

// decodeRecord decodes the record that begins at b[i], and whose message ends with b. It does not verify the checksum. The result
// shares the memory of lastTopic if it has that topic.
func decodeRecord(b []byte, i int, lastTopic string) (r record, ok bool) {
	head, body := b[i:i+headBytes], b[i+headBytes:]
	topicLength, index := le.Uint32(head[16:]), int(le.Uint16(head[12:]))
	if int64(topicLength) > int64(len(body)) || index >= maxRecords {
		return r, false
	}
	topic := lastTopic
	if topic != string(body[:topicLength]) {
		topic = string(body[:topicLength])
	}
	return record{
		past: past{topic, le.Uint32(head[8:]), head[14], head[15], int64(le.Uint64(head[20:])), int64(le.Uint64(head[28:]))},
		size: int64(le.Uint32(head[4:])), index: index, from: i + headBytes + len(topic), to: len(b),
	}, true
}
