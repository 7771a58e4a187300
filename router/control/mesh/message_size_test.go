package mesh

import (
	"bytes"
	"fmt"
	"slices"
	"testing"
)

func longList(keys int) []byte {
	list := &MAU{ID: "B", MobileSeq: 1, Absolute: true, Hints: make([]int, keys)}
	for i := range keys {
		list.Exist = append(list.Exist, fmt.Sprintf("M0%01000d", i))
	}
	return NewMessage("B", routerAddress("C", mobileEndpoint), list).Append(nil)
}

func TestSizeIsKnownFromTheFirstFrame(t *testing.T) {
	b := longList(1000)
	if got := Size(b[:512]); got != int64(len(b)) {
		t.Errorf("got %d, want %d", got, len(b))
	}
	if got := Size(b[:20]); got != 0 {
		t.Errorf("got %d before the body", got)
	}
	if got := DecodedSize(b); got != 1000*(16+8) {
		t.Errorf("decoding takes %d bytes", got)
	}
	if cap(b) > len(b)*101/100+8192 {
		t.Errorf("%d bytes were allocated for %d", cap(b), len(b))
	}
}

func TestReusePassesOnWithoutACopy(t *testing.T) {
	b := slices.Grow(longList(10), 100)
	m, err := Decode(b)
	if err != nil {
		t.Fatal(err)
	}
	want := m.Passed("A").Append(nil)
	if got := m.Passed("A").Reuse(); !bytes.Equal(got, want) || &got[0] != &b[0] {
		t.Errorf("got %x", got)
	}
	if m, _ = Decode(slices.Clip(longList(10))); m.Passed("A").Reuse() != nil {
		t.Error("a message has grown without room")
	}
}
