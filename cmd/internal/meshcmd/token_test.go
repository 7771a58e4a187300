package meshcmd

import (
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"sluice/router/control/enroll"
)

func TestReadPasted(t *testing.T) {
	token := enroll.Token{Name: "rome", Role: enroll.Edge, Via: enroll.Address{Host: "paris", Port: "1"}}.Encode()
	const pause = "" // of a second
	for name, c := range map[string]struct {
		keys  []string
		found bool
	}{
		"one line":           {[]string{token, pause, "\r"}, true},
		"wrapped":            {[]string{token[:40] + "\r", token[40:] + "\r"}, true},
		"line by line":       {[]string{token[:40] + "\r", pause, token[40:] + "\r"}, true},
		"a whole mail":       {[]string{"Hello,\r\r", token + "\r", "\r-- \r", "Operations", pause, "\r"}, true},
		"with a correction":  {[]string{token[:40], "x", "\x7f", token[40:], "\r"}, true},
		"ended with Ctrl-D":  {[]string{token, "\x04"}, true},
		"given up":           {[]string{token[:40] + "\r", pause, "\r"}, false},
		"nothing":            {[]string{"\r"}, false},
		"interrupted":        {[]string{token, "\x03"}, false},
		"more than is taken": {[]string{strings.Repeat("x", 1<<17), token + "\r", pause, "\r"}, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			input := make(chan []byte)
			go func() { // if it is left blocked, the shell would get the rest, and the test fails
				for _, keys := range c.keys {
					if keys == pause {
						time.Sleep(time.Second)
					} else {
						input <- []byte(keys)
					}
				}
			}()
			text, _ := readPasted(input, io.Discard)
			if _, err := enroll.ParseToken(text); (err == nil) != c.found {
				t.Errorf("%s: %v", name, err)
			}
		})
	}
}
