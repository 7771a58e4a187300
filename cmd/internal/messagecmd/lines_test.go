package messagecmd

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"
	"testing/iotest"
	"testing/synctest"
	"unicode/utf16"
)

// encodings returns text in UTF-8, UTF-16 and UTF-32.
func encodings(text string) [][]byte {
	all := [][]byte{[]byte(text)}
	for _, order := range []binary.ByteOrder{binary.LittleEndian, binary.BigEndian} {
		for _, units := range []any{utf16.Encode([]rune(text)), []rune(text)} {
			data, _ := binary.Append(nil, order, units)
			all = append(all, data)
		}
	}
	return all
}

func scan(in io.Reader, split bufio.SplitFunc) (lines []string, err error) {
	s := bufio.NewScanner(in)
	s.Buffer(nil, maxBody)
	s.Split(split)
	for s.Scan() {
		lines = append(lines, s.Text())
	}
	return lines, s.Err()
}

// Every encoding gives the lines of the plain text, however it is divided into reads.
func FuzzLines(f *testing.F) {
	for _, seed := range []string{"", "a\r\n\nb\rc", "\u0a41\u0100\u0a41上😀\n上上上上", "a\x00\n\x00b", "\xff\xfe\x00\xd8"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		_, _ = scan(strings.NewReader(text), new(lineSplitter).split)
		text = strings.ToValidUTF8(text, "?") + "\n"
		if strings.ContainsAny(text, "\x00\ufeffï") || strings.Contains(text, "\r\r\n") {
			return // files.Decode refuses or removes these
		}
		want, _ := scan(strings.NewReader(text), bufio.ScanLines)
		for _, data := range encodings("\ufeff" + text) {
			for _, in := range []io.Reader{bytes.NewReader(data), iotest.OneByteReader(bytes.NewReader(data))} {
				if got, err := scan(in, new(lineSplitter).split); err != nil || !slices.Equal(got, want) {
					t.Errorf("%q: got %q, %v; want %q", data, got, err, want)
				}
			}
		}
	})
}

func TestLineIsReadBeforeMoreInput(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, data := range slices.Concat(encodings("a\n"), encodings("\ufeffa\r\n")) {
			r, w := io.Pipe()
			l := readLines("-", r)
			_, _ = w.Write(data)
			if got := <-l.text; got != "a" {
				t.Errorf("%q: got %q", data, got)
			}
			_ = w.Close()
		}
	})
}

func TestBareCREndsLinesOnlyWithoutLF(t *testing.T) {
	for text, want := range map[string][]string{
		"one\r\rtwo\r":      {"one", "", "two"},
		"one\r\u0d0a\rtwo":  {"one", "\u0d0a", "two"},
		"1%\r2%\n3%\r4%":    {"1%\r2%", "3%\r4%"},
		"one\r\ntwo\rthree": {"one", "two\rthree"},
	} {
		for _, data := range slices.Concat(encodings(text), encodings("\ufeff"+text)) {
			for _, in := range []io.Reader{bytes.NewReader(data), iotest.OneByteReader(bytes.NewReader(data))} {
				if got, err := scan(in, new(lineSplitter).split); err != nil || !slices.Equal(got, want) {
					t.Errorf("%q: got %q, %v; want %q", data, got, err, want)
				}
			}
		}
	}
}

func TestUnusualLines(t *testing.T) {
	for _, c := range []struct{ input, want, end string }{
		{"\ufeff", "", "EOF"},
		{"\xff\xfe", "", "EOF"},
		{"1\x00ab\n2\x00cde\n", "1\x00ab|2\x00cde|", "EOF"},
		{"caf\xe9\n\ufeffb\x00c", "caf\xe9|b\x00c|", "EOF"},
		{"\xff\xfea\x00\n\x00b", "a|", "line 2: the input begins as UTF-16"},
		{"\xff\xfea\x00\n\x00appended!\n", "a|", "line 2: the input begins as UTF-16"},
	} {
		l, got := readLines("-", io.NopCloser(strings.NewReader(c.input))), ""
		for line := range l.text {
			got += line + "|"
		}
		if got != c.want || !strings.Contains(l.err.Error(), c.end) {
			t.Errorf("%q: got %q, %v", c.input, got, l.err)
		}
	}
	if body, _ := textBody("caf\xe9").([]byte); string(body) != "caf\xe9" {
		t.Error("Latin-1 is not sent as binary data")
	}
}

func TestLinesAfterNULs(t *testing.T) {
	for n := range 20 {
		want := []string{strings.Repeat("\x00", n) + "first", "second"}
		got, err := scan(strings.NewReader(strings.Join(want, "\n")), new(lineSplitter).split)
		if err != nil || !slices.Equal(got, want) {
			t.Errorf("%d NULs: got %q, %v", n, got, err)
		}
	}
}

func TestFileIsAllocatedOnceOrRefused(t *testing.T) {
	for size, want := range map[int64]int{8 << 20: 8 << 20, maxBody + 1: 0} {
		f, err := os.Create(filepath.Join(t.TempDir(), "sparse"))
		if err == nil {
			err = f.Truncate(size)
		}
		if err != nil {
			t.Fatal(err)
		}
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		body, err := readBody("sparse", f)
		runtime.ReadMemStats(&after)
		_ = f.Close()
		if used := after.TotalAlloc - before.TotalAlloc; len(body) != want || (err != nil) != (want == 0) || used > uint64(want)+1<<20 {
			t.Errorf("%d bytes: read %d, allocated %d, %v", size, len(body), used, err)
		}
	}
}
