package sasldb

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"testing"
)

const testPage = 512

// A patch overwrites bytes at offsets of a little-endian file.
type patch map[int]string

func (p patch) on(data []byte) []byte {
	data = bytes.Clone(data)
	for at, b := range p {
		copy(data[at:], b)
	}
	return data
}

func u16(n int) string    { return string(binary.LittleEndian.AppendUint16(nil, uint16(n))) }
func u32(n uint32) string { return string(binary.LittleEndian.AppendUint32(nil, n)) }

const (
	annKey  = "ann\x00r\x00userPassword"
	onlyAnn = "[{ann r pw}]"
	nobody  = "[]"
)

var damaged = errDamaged.Error()

type readCase struct {
	name string
	patch
	want string
}

func checkReads(t *testing.T, whole []byte, cases []readCase) {
	t.Helper()
	for _, c := range cases {
		list, err := Read(c.on(whole))
		got := fmt.Sprint(err)
		if err == nil {
			var users []string
			for _, e := range list {
				users = append(users, "{"+e.User+" "+e.Realm+" "+e.Password+"}")
			}
			got = fmt.Sprint(users)
		}
		if got != c.want {
			t.Errorf("%s: got %s, want %s", c.name, got, c.want)
		}
	}
}

// The file has one bucket in page 1. The password of its only user is in the overflow page 2.
func TestPagesOfBerkeleyDB(t *testing.T) {
	const bucket, overflow = testPage, 2 * testPage
	const key = testPage - 1 - len(annKey)
	const value = key - 12
	whole := patch{
		atMagic: u32(magicHash), atVersion: u32(9), atPageSize: u32(testPage), atSpares: u32(1),
		bucket + atEntries: u16(2), bucket + atType: "\x0d", bucket + pageHead: u16(key) + u16(value),
		bucket + key: "\x01" + annKey, bucket + value: u32(itemOffPage) + u32(2) + u32(2),
		overflow + atLength: u16(2), overflow + atType: "\x07", overflow + pageHead: "pw",
	}.on(make([]byte, 3*testPage))
	checkReads(t, whole, []readCase{
		{"intact", nil, onlyAnn},
		{"unused bucket", patch{bucket + atEntries: u16(0), bucket + atType: "\x00"}, nobody},
		{"value of another kind", patch{bucket + value: "\x02"}, nobody},
		{"another property", patch{bucket + testPage - 1: "X"}, nobody},
		{"key of two parts", patch{bucket + key + 4: "x"}, nobody},
		{"empty user name", patch{bucket + key + 1: "\x00annr"}, nobody},
		{"B-tree", patch{atMagic: u32(magicTree)}, ErrOther.Error()},
		{"old version", patch{atVersion: u32(6)}, "must have version 7 to 10 of the Berkeley DB hash format, but has version 6"},
		{"entries in an unused bucket", patch{bucket + atType: "\x00"}, damaged},
		{"next page beyond the file", patch{bucket + atNext: u32(3)}, damaged},
		{"too many entries", patch{bucket + atEntries: u16(300)}, damaged},
		{"entry within the head", patch{bucket + pageHead + 2: u16(4)}, damaged},
		{"reference of a wrong length", patch{bucket + pageHead + 2: u16(value - 1), bucket + value - 1: u32(itemOffPage) + u32(2) + u32(2)}, damaged},
		{"overflow page of another type", patch{overflow + atType: "\x0d"}, damaged},
		{"overflow beyond its page", patch{overflow + atLength: u16(testPage), bucket + value + 8: u32(testPage)}, damaged},
		{"overflow shorter than the value", patch{overflow + atLength: u16(1)}, damaged},
	})
	if !Is(patch{atMagic: u32(magicTree)}.on(whole)) {
		t.Error("a B-tree of Berkeley DB would be read as a users file")
	}
}

// The second meta page is the newer one. Its root is the leaf in page 2, and the password is in the overflow page 3.
func TestPagesOfLMDB(t *testing.T) {
	const meta, leaf, overflow, node = testPage, 2 * testPage, 3 * testPage, 2*testPage + 100
	whole := patch{
		lmdbPageHeader: u32(lmdbMagic), lmdbVersion: u32(1), lmdbPageSize: u32(testPage), lmdbRoot: u32(1<<32-1) + u32(1<<32-1),
		meta: "\x01", meta + lmdbPageHeader: u32(lmdbMagic), meta + lmdbEntries: "\x01", meta + lmdbRoot: "\x02", meta + lmdbTxn: "\x01",
		leaf: "\x02", leaf + lmdbPageFlags: u16(lmdbLeaf) + u16(lmdbPageHeader+2), leaf + lmdbPageHeader: u16(100),
		node:     u32(2) + u16(lmdbBigData) + u16(len(annKey)) + annKey + "\x03",
		overflow: "\x03", overflow + lmdbPageFlags: u16(lmdbOverflow), overflow + lmdbPageHeader: "pw",
	}.on(make([]byte, 4*testPage))
	fourTimes := func(size uint32) patch {
		return patch{meta + lmdbEntries: "\x04", leaf + lmdbPageLower: u16(lmdbPageHeader + 8), leaf + lmdbPageHeader + 2: u16(100) + u16(100) + u16(100), node: u32(size)}
	}
	checkReads(t, whole, []readCase{
		{"intact", nil, onlyAnn},
		{"the empty first transaction is the newer", patch{lmdbTxn: "\x02"}, nobody},
		{"repeated user", fourTimes(2), onlyAnn},
		{"more values than the file can hold", fourTimes(testPage - lmdbPageHeader), damaged},
		{"32 bits", patch{lmdbPageHeader32: u32(lmdbMagic) + u32(1)}, "is not in the 64-bit format of LMDB 0.9; convert it with mdb_dump -n and mdb_load -n"},
		{"wrong page number", patch{leaf: "\x07"}, damaged},
		{"root beyond the file", patch{meta + lmdbRoot: "\x04"}, errIncomplete.Error()},
		{"neither branch nor leaf", patch{leaf + lmdbPageFlags: u16(0)}, damaged},
		{"branch to itself", patch{leaf + lmdbPageFlags: u16(lmdbBranch), node + lmdbNodeFlags: u16(0)}, damaged},
		{"node beyond its page", patch{leaf + lmdbPageHeader: u16(testPage - 2)}, damaged},
		{"key beyond its page", patch{node + lmdbKeySize: u16(testPage)}, damaged},
		{"value beyond the file", patch{node: u32(testPage)}, damaged},
		{"overflow page of another type", patch{overflow + lmdbPageFlags: u16(lmdbLeaf)}, damaged},
		{"no room for the overflow page's number", patch{node + lmdbKeySize: u16(testPage - 100 - lmdbNodeHeader - 4)}, ErrOther.Error()},
		{"named database", patch{node + lmdbNodeFlags: u16(2)}, ErrOther.Error()},
	})
}

// The directory has two slots for the same bucket, which has one element.
func TestBucketsOfGDBM(t *testing.T) {
	const dir, bucket, entry = 64, 100, 300
	const first = bucket + bucketHead
	whole := patch{
		0: u32(magicGDBM), atDir: u32(dir), atDirSize: u32(16), atBucketSize: u32(bucketHead + element), atElements: u32(1),
		dir: u32(bucket), dir + 8: u32(bucket),
		first + atPointer: u32(entry), first + atKeySize: u32(uint32(len(annKey))) + u32(2), entry: annKey + "pw",
	}.on(make([]byte, testPage))
	checkReads(t, whole, []readCase{
		{"intact", nil, onlyAnn},
		{"extended head", patch{0: u32(magicNumbered)}, onlyAnn},
		{"free element", patch{first: u32(1<<32 - 1)}, nobody},
		{"overlapping buckets", patch{atBucketSize: u32(300), atElements: u32(0), dir + 8: u32(bucket + 1)}, damaged},
		{"entry that overlaps the bucket", patch{first + atPointer: u32(0), first + atValueSize: u32(400)}, damaged},
	})
}
