package sasldb

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math/bits"
)

// Offsets and values of the file format, whose version 7 to 10 are alike in what is read here.
const (
	magicHash = 0x061561
	magicTree = 0x053162

	atMagic, atVersion, atPageSize, atEncrypted, atFlags = 12, 16, 20, 24, 26
	atMaxBucket, atSpares                                = 72, 96
	spares                                               = 32
	headSize                                             = atSpares + 4*spares

	atNext, atEntries, atLength, atType = 16, 20, 22, 25
	pageHead                            = 26

	pageHashUnsorted, pageOverflow, pageHash = 2, 7, 13
	itemData, itemOffPage                    = 1, 3
)

// order returns the order of bytes in a file, and its magic number.
func order(data []byte) (binary.ByteOrder, uint32) {
	if len(data) < headSize {
		return binary.LittleEndian, 0
	}
	for _, o := range []binary.ByteOrder{binary.LittleEndian, binary.BigEndian} {
		if magic := o.Uint32(data[atMagic:]); magic == magicHash || magic == magicTree {
			return o, magic
		}
	}
	return binary.LittleEndian, 0
}

// Is tells whether data are a database.
func Is(data []byte) bool {
	_, magic := order(data)
	return magic != 0 || gdbmOrder(data) != nil || lmdbOrder(data) != nil
}

// A file is a database whose pages are looked at.
type file struct {
	binary.ByteOrder
	data []byte
	size int          // of a page
	seen map[int]bool // pages that were read; each must be in one chain only
}

var (
	errDamaged    = errors.New("is damaged; restore it, or create it again with saslpasswd2")
	errIncomplete = errors.New("is incomplete; restore it, or create it again with saslpasswd2")
)

// walk calls f with each key and its value. They are borrowed.
func walk(data []byte, f func(key, value []byte)) error {
	if o := gdbmOrder(data); o != nil {
		return walkGDBM(o, data, f)
	}
	if o := lmdbOrder(data); o != nil {
		return walkLMDB(o, data, f)
	}
	o, magic := order(data)
	if magic != magicHash {
		return ErrOther
	}
	switch version := o.Uint32(data[atVersion:]); {
	case version < 7 || version > 10:
		return fmt.Errorf("must have version 7 to 10 of the Berkeley DB hash format, but has version %d", version)
	case data[atEncrypted] != 0:
		return errors.New("is encrypted, which is not supported")
	case data[atFlags]&1 != 0:
		return errors.New("has checksums, which are not supported")
	}
	db := &file{ByteOrder: o, data: data, size: int(o.Uint32(data[atPageSize:])), seen: map[int]bool{0: true}}
	if db.size < 512 || db.size > 65536 || db.size&(db.size-1) != 0 {
		return errDamaged
	}
	last := o.Uint32(data[atMaxBucket:])
	if int64(last) >= int64(len(data)/db.size) {
		return errIncomplete
	}
	for bucket := uint32(0); bucket <= last; bucket++ {
		// Buckets of one generation, which doubles their number, lie side by side.
		generation := bits.Len32(bucket)
		first := bucket + o.Uint32(data[atSpares+4*generation:])
		for at := int(first); at != 0; {
			page, err := db.page(at)
			if err != nil {
				return err
			}
			if err := db.entries(page, f); err != nil {
				return err
			}
			at = int(o.Uint32(page[atNext:]))
		}
	}
	return nil
}

// page returns a page that has not been looked at before.
func (db *file) page(n int) ([]byte, error) {
	if n < 0 || n >= len(db.data)/db.size || db.seen[n] {
		return nil, errDamaged
	}
	db.seen[n] = true
	return db.data[n*db.size:][:db.size], nil
}

// entries calls f with the keys and values of a page of a bucket. Their offsets are behind
// the head of the page; they themselves lie at its end, the first one last.
func (db *file) entries(page []byte, f func(key, value []byte)) error {
	n := int(db.Uint16(page[atEntries:]))
	switch page[atType] {
	case pageHash, pageHashUnsorted:
	case 0:
		if n == 0 { // a bucket that was never used
			return nil
		}
		fallthrough
	default:
		return errDamaged
	}
	if n%2 != 0 || pageHead+2*n > len(page) {
		return errDamaged
	}
	end := len(page)
	var key []byte
	for i := range n {
		start := int(db.Uint16(page[pageHead+2*i:]))
		if start < pageHead+2*n || start >= end {
			return errDamaged
		}
		item, err := db.item(page[start:end])
		if err != nil {
			return err
		}
		if end = start; i%2 == 0 {
			key = item
		} else if key != nil && item != nil {
			f(key, item)
		}
	}
	return nil
}

// item returns a key or value; nil if it is of a kind that no sasldb has.
func (db *file) item(b []byte) ([]byte, error) {
	switch b[0] {
	case itemData:
		return b[1:], nil
	case itemOffPage:
		if len(b) != 12 {
			return nil, errDamaged
		}
		return db.overflow(int(db.Uint32(b[4:])), int(db.Uint32(b[8:])))
	}
	return nil, nil
}

// overflow returns what is in a chain of pages of its own.
func (db *file) overflow(at, length int) ([]byte, error) {
	var whole []byte
	for at != 0 {
		page, err := db.page(at)
		if err != nil {
			return nil, err
		}
		n := int(db.Uint16(page[atLength:]))
		if page[atType] != pageOverflow || pageHead+n > len(page) {
			return nil, errDamaged
		}
		whole = append(whole, page[pageHead:][:n]...)
		at = int(db.Uint32(page[atNext:]))
	}
	if len(whole) != length {
		return nil, errDamaged
	}
	return whole, nil
}
