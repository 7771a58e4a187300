package sasldb

import (
	"encoding/binary"
	"errors"
)

// The layout of LMDB data format 1 on 64-bit systems. Pages 0 and 1 each describe a transaction;
// the later one holds the root of the current B+ tree.
const (
	lmdbMagic = 0xbeefc0de

	lmdbPageFlags, lmdbPageLower, lmdbPageHeader = 10, 12, 16
	lmdbPageHeader32                             = 12
	lmdbBranch, lmdbLeaf, lmdbOverflow           = 1, 2, 4

	lmdbVersion, lmdbPageSize, lmdbEntries, lmdbRoot, lmdbTxn, lmdbMetaSize = 20, 40, 120, 128, 144, 152

	lmdbNodeFlags, lmdbKeySize, lmdbNodeHeader = 4, 6, 8
	lmdbBigData                                = 1

	lmdbNoPage   = ^uint64(0)
	lmdbMaxDepth = 32
)

// lmdbOrder returns the byte order of an LMDB file, or nil for another file.
func lmdbOrder(data []byte) binary.ByteOrder {
	if len(data) < lmdbMetaSize {
		return nil
	}
	for _, o := range []binary.ByteOrder{binary.LittleEndian, binary.BigEndian} {
		if o.Uint32(data[lmdbPageHeader:]) == lmdbMagic || o.Uint32(data[lmdbPageHeader32:]) == lmdbMagic {
			return o
		}
	}
	return nil
}

type lmdb struct {
	binary.ByteOrder
	data     []byte
	pageSize int
	budget   int // bytes not yet accounted for; bounds the work on a tree with cycles or shared nodes
	entries  uint64
	visit    func(key, value []byte)
}

// walkLMDB calls f with each key and value of the main database.
func walkLMDB(o binary.ByteOrder, data []byte, f func(key, value []byte)) error {
	if o.Uint32(data[lmdbPageHeader:]) != lmdbMagic || o.Uint32(data[lmdbVersion:]) != 1 {
		return errors.New("is not in the 64-bit format of LMDB 0.9; convert it with mdb_dump -n and mdb_load -n")
	}
	db := &lmdb{ByteOrder: o, data: data, pageSize: int(o.Uint32(data[lmdbPageSize:])), budget: len(data), visit: f}
	if db.pageSize < 512 || db.pageSize > 65536 {
		return errDamaged
	}
	meta, err := db.from(1)
	if err != nil {
		return err
	}
	if o.Uint32(meta[lmdbPageHeader:]) != lmdbMagic {
		return errDamaged
	}
	if o.Uint64(meta[lmdbTxn:]) <= o.Uint64(data[lmdbTxn:]) {
		meta = data
	}
	if root := o.Uint64(meta[lmdbRoot:]); root != lmdbNoPage {
		if err := db.walk(root, 0); err != nil {
			return err
		}
	}
	if db.entries != o.Uint64(meta[lmdbEntries:]) {
		return errDamaged
	}
	return nil
}

// from returns the contents of the file from the start of the given page onwards.
func (db *lmdb) from(page uint64) ([]byte, error) {
	if page >= uint64(len(db.data)/db.pageSize) {
		return nil, errIncomplete
	}
	rest := db.data[int(page)*db.pageSize:]
	if db.Uint64(rest) != page {
		return nil, errDamaged
	}
	return rest, nil
}

func (db *lmdb) walk(number uint64, depth int) error {
	page, err := db.from(number)
	if err != nil {
		return err
	}
	page = page[:db.pageSize]
	flags := db.Uint16(page[lmdbPageFlags:])
	lower := int(db.Uint16(page[lmdbPageLower:]))
	if depth > lmdbMaxDepth || lower > len(page) || flags&(lmdbBranch|lmdbLeaf) == 0 {
		return errDamaged
	}
	for i := lmdbPageHeader; i+2 <= lower; i += 2 {
		offset := int(db.Uint16(page[i:]))
		db.budget -= lmdbNodeHeader
		if db.budget < 0 || offset+lmdbNodeHeader > len(page) {
			return errDamaged
		}
		if node := page[offset:]; flags&lmdbBranch != 0 {
			err = db.walk(uint64(db.Uint32(node))|uint64(db.Uint16(node[lmdbNodeFlags:]))<<32, depth+1)
		} else {
			err = db.leaf(node)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (db *lmdb) leaf(node []byte) error {
	size, keyEnd := uint64(db.Uint32(node)), lmdbNodeHeader+int(db.Uint16(node[lmdbKeySize:]))
	if keyEnd > len(node) {
		return errDamaged
	}
	key := node[lmdbNodeHeader:keyEnd]
	value := node[keyEnd:]
	switch flags := db.Uint16(node[lmdbNodeFlags:]); {
	case flags == lmdbBigData && len(value) >= 8:
		pages, err := db.from(db.Uint64(value))
		if err != nil {
			return err
		}
		if db.Uint16(pages[lmdbPageFlags:])&lmdbOverflow == 0 {
			return errDamaged
		}
		value = pages[lmdbPageHeader:]
	case flags != 0: // named databases or duplicate keys, which Cyrus does not use
		return ErrOther
	}
	db.budget -= len(key) + int(size)
	if size > uint64(len(value)) || db.budget < 0 {
		return errDamaged
	}
	db.entries++
	db.visit(key, value[:size])
	return nil
}
