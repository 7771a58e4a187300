package listen

import (
	"strings"
	"testing"
)

func TestReadProxy_Truncated(t *testing.T) {
	for _, header := range []string{
		"PROXY TCP4 192.0.2.1 192.0.2.2 1000 5672\r\n",
		"\r\n\r\n\x00\r\nQUIT\n\x21\x11\x00\x0c\xc0\x00\x02\x01\xc0\x00\x02\x02\x03\xe8\x16\x28",
	} {
		if from, err := readProxy(strings.NewReader(header)); err != nil || from.String() != "192.0.2.1:1000" {
			t.Errorf("%q: got %v, %v", header, from, err)
		}
		for n := range len(header) {
			if from, err := readProxy(strings.NewReader(header[:n])); err == nil {
				t.Errorf("%q: got %v", header[:n], from)
			}
		}
	}
}

func TestProxy1_Malformed(t *testing.T) {
	for _, line := range []string{"PROXY", "PROXY UDP6 ::1 ::1 1 2", "PROXY TCP6 host ::1 1 2", "PROXY TCP6 ::1 ::1 65536 2"} {
		if from, err := proxy1(line); err == nil {
			t.Errorf("%q: got %v", line, from)
		}
	}
}
