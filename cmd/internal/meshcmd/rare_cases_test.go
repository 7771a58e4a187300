package meshcmd

import (
	"io"
	"testing"
	"testing/synctest"

	"sluice/router/control/enroll"
)

func TestSeveralClientPortsOfOneLoopbackHost(t *testing.T) {
	for second, want := range map[string]string{"127.0.0.1:2": "127.0.0.1:1", "other:2": ":1"} {
		var s siteConfig
		s.ClientHosts = []string{"127.0.0.1:1", second}
		if got := s.clientListenAddress(); got != want {
			t.Errorf("with %s: got %s, want %s", second, got, want)
		}
	}
}

func TestPastingEndsWithTheInputOrAnEmptyLine(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, keys := range []string{"part", "\n"} {
			input := make(chan []byte, 1)
			input <- []byte(keys)
			if keys != "\n" {
				close(input)
			}
			if got, err := readPasted(input, io.Discard); got != keys || err != nil {
				t.Errorf("got %q, %v; want %q", got, err, keys)
			}
		}
	})
}

func TestUnreadableListCountsAsCutOff(t *testing.T) {
	if alone, unreadable := cutOff(newParis(t), nil), cutOff(enroll.Dir(t.TempDir()), nil); alone || !unreadable {
		t.Errorf("the only site: %v; without a list: %v", alone, unreadable)
	}
}
