package table

import "strings"

// Wrap breaks text into lines of at most width cells, at spaces where it can. A width of 0 means one line.
func Wrap(s string, width int) (lines []string) {
	if inner, marked := strings.CutPrefix(s, red); marked {
		for _, line := range Wrap(strings.TrimSuffix(inner, plain), width) {
			lines = append(lines, Wrong(line))
		}
		return lines
	}
	for width > 0 {
		end := overflow(s, width)
		if end == len(s) {
			break
		}
		if space := strings.LastIndexByte(s[:end+1], ' '); space > 0 {
			end = space
		}
		lines, s = append(lines, s[:end]), strings.TrimPrefix(s[end:], " ")
	}
	return append(lines, s)
}

// overflow returns the byte index of the first character that does not fit in width cells, or len(s) if all fit. A character
// at index 0 counts as fitting, so that callers make progress.
func overflow(s string, width int) int {
	for c, at := range visible(s) {
		if width -= cells(c); width < 0 && at > 0 {
			return at
		}
	}
	return len(s)
}

// elide shortens a name to width cells by removing its middle, because the names of pods, hosts and files often differ at
// their ends.
func elide(s string, width int) string {
	excess := Width(s) - width
	if excess <= 0 || width < 4 || strings.HasPrefix(s, red) {
		return Fit(s, width)
	}
	head := s[:overflow(s, width/2)]
	tail := s[len(head):]
	for c, at := range visible(tail) {
		if excess < 0 {
			return head + more + tail[at:]
		}
		excess -= cells(c)
	}
	return head + more
}
