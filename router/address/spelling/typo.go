package spelling

import "strings"

// minTypoWord is the length from which words do not resemble each other by chance.
const minTypoWord = 4

// IsTypo reports whether two words differ only in case, or by one letter that is missing, wrong or swapped with the next.
// Words that differ in a digit or in their last letter are probably of one series, such as zone-a and zone-b.
func IsTypo(a, b string) bool {
	if len(a) < len(b) {
		a, b = b, a
	}
	if a == b || len(a) < minTypoWord || len(a)-len(b) > 1 {
		return false
	}
	if strings.EqualFold(a, b) {
		return true
	}
	i := 0
	for i < len(b) && a[i] == b[i] {
		i++
	}
	switch {
	case isDigit(a[i]):
		return false
	case len(a) > len(b):
		return a[i+1:] == b[i:]
	case isDigit(b[i]) || i == len(a)-1:
		return false
	}
	swapped := a[i] == b[i+1] && a[i+1] == b[i]
	return a[i+1:] == b[i+1:] || (swapped && a[i+2:] == b[i+2:])
}

func isDigit(c byte) bool { return '0' <= c && c <= '9' }
