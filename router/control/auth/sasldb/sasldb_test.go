package sasldb

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
)

func stored(t testing.TB, name string) []byte {
	t.Helper()
	data, err := os.ReadFile("testdata/" + name)
	if err != nil {
		t.Fatal(err)
	}
	return data
}

// The files of Berkeley DB are made with saslpasswd2 of Debian 12, those of GDBM and LMDB with their libraries
// in the way of saslpasswd2. For the larger ones it has added user1 to
// user400 and one with a password of 2,048 bytes, the longest there is, and has deleted each third.
func TestRead(t *testing.T) {
	many := []Entry{{"long", "r.org", strings.Repeat("x", 2048)}}
	for i := range 400 {
		if i%3 != 0 {
			many = append(many, Entry{fmt.Sprint("user", i+1), "example.org", fmt.Sprint("pw", i+1)})
		}
	}
	slices.SortFunc(many, func(a, b Entry) int { return strings.Compare(a.Name(), b.Name()) })
	for name, want := range map[string][]Entry{
		"small.sasldb": {{"alice", "example.org", "geh eim"}, {"test", "domain.com", "secret"}},
		"many.sasldb":  many,
		"small.gdbm":   {{"alice", "example.org", "geh eim"}, {"test", "domain.com", "secret"}},
		"many.gdbm":    many,
		"small.lmdb":   {{"alice", "example.org", "geh eim"}, {"test", "domain.com", "secret"}},
		"many.lmdb":    many,
	} {
		got, err := Read(stored(t, name))
		if err != nil || !slices.Equal(got, want) {
			t.Errorf("%s: %d users, want %d: %v", name, len(got), len(want), err)
		}
	}
}

// A file that is damaged is refused, rather than read in part.
func TestDamagedFiles(t *testing.T) {
	whole := stored(t, "many.sasldb")
	changed := func(at int, b ...byte) []byte {
		data := bytes.Clone(whole)
		copy(data[at:], b)
		return data
	}
	for _, test := range []struct {
		want string
		data []byte
	}{
		{"incomplete", whole[:3*4096]},
		{"not a database of saslpasswd2", []byte("alice:$2y$05$")},
		{"version 99", changed(atVersion, 99)},
		{"encrypted", changed(atEncrypted, 1)},
		{"checksums", changed(atFlags, 1)},
		{"damaged", changed(atPageSize, 1)},
		{"damaged", changed(atPageSize, 0, 0, 0, 0)},
		{"damaged", changed(atPageSize, 0, 0, 0, 1)}, // without its own check, this would count as an incomplete file
		{"damaged", changed(4096+atNext, 1)},         // a page that is used twice
		{"damaged", changed(4096+atType, 9)},
		{"damaged", changed(4096+pageHead, 0xff, 0xff)}, // an entry that goes beyond its page
		{"damaged", changed(4096+atEntries, 1)},
	} {
		if _, err := Read(test.data); err == nil || !strings.Contains(err.Error(), test.want) {
			t.Errorf("%v, want %s", err, test.want)
		}
	}
}

func TestDamagedGDBM(t *testing.T) {
	whole := stored(t, "small.gdbm")
	for at, b := range map[int]byte{0: 0xcd, atDir + 3: 1, atDirSize + 2: 1, atBucketSize + 1: 1, atElements + 1: 1, 4096 + 3: 1} {
		data := bytes.Clone(whole)
		if data[at] = b; !Is(data) {
			t.Errorf("byte %d: the file is none of GDBM", at)
		}
		if list, err := Read(data); err == nil {
			t.Errorf("byte %d: read %d users", at, len(list))
		}
	}
}

func TestDamagedLMDB(t *testing.T) {
	whole := stored(t, "small.lmdb")
	for _, at := range []int{lmdbVersion, lmdbPageSize + 2, lmdbEntries, lmdbRoot + 1, 4096 + lmdbPageHeader} {
		data := bytes.Clone(whole)
		data[at]++
		if list, err := Read(data); err == nil || !Is(data) {
			t.Errorf("byte %d: read %d users", at, len(list))
		}
	}
	data := bytes.Clone(whole)
	clear(data[lmdbPageSize:][:4])
	if _, err := Read(data); !errors.Is(err, errDamaged) {
		t.Errorf("pages of 0 bytes: %v", err)
	}
}

// Whatever a file holds, reading ends, and costs no more than the file is long.
func FuzzRead(f *testing.F) {
	f.Add(stored(f, "small.sasldb"))
	f.Add(stored(f, "small.gdbm"))
	f.Add(stored(f, "small.lmdb"))
	f.Fuzz(func(t *testing.T, data []byte) {
		size := 0
		list, err := Read(data)
		for _, e := range list {
			size += len(e.User) + len(e.Realm) + len(e.Password)
		}
		if err != nil && list != nil || size > len(data) {
			t.Errorf("%d users of %d bytes, %v", len(list), size, err)
		}
	})
}

func TestNames(t *testing.T) {
	for realm, want := range map[string]string{"h": "u@h u", "H.example.com": "u@H.example.com u", "other": "u@other", "": "u@", "h2": "u@h2"} {
		e := Entry{User: "u", Realm: realm}
		if got := strings.Join(e.Names("h"), " "); got != want {
			t.Errorf("%s: %s, want %s", realm, got, want)
		}
	}
}
