package schema

import (
	"cmp"
	"strings"
)

// CompareNatural is the order of text attributes in sorted lists. Runs of digits count as numbers: a9 < a10.
func CompareNatural(a, b string) int {
	for a != "" && b != "" {
		m := digits(a)
		n := digits(b)
		if m > 0 && n > 0 {
			x := strings.TrimLeft(a[:m], "0")
			y := strings.TrimLeft(b[:n], "0")
			if c := cmp.Or(cmp.Compare(len(x), len(y)), cmp.Compare(x, y)); c != 0 {
				return c
			}
			a = a[m:]
			b = b[n:]
			continue
		}
		if a[0] != b[0] {
			return cmp.Compare(a[0], b[0])
		}
		a = a[1:]
		b = b[1:]
	}
	return cmp.Compare(len(a), len(b))
}

func digits(s string) int {
	n := 0
	for n < len(s) && '0' <= s[n] && s[n] <= '9' {
		n++
	}
	return n
}
