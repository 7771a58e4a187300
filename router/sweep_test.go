package router

import (
	"bytes"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rs/zerolog"
)

func TestReleaseWarning_NamesTheSettingOnceAMinute(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var out bytes.Buffer
		ready := false
		warn := releaseWarner(zerolog.New(&out), func() bool { return ready })
		warn("during-startup")
		ready = true
		warn("first")
		warn("too-soon")
		time.Sleep(time.Minute + time.Second)
		warn("second")

		lines := strings.Split(strings.TrimSpace(out.String()), "\n")
		if len(lines) != 2 {
			t.Fatalf("want 2 lines, got:\n%s", &out)
		}
		for i, address := range []string{"first", "second"} {
			if !strings.Contains(lines[i], `"address":"`+address+`"`) || !strings.Contains(lines[i], "workQueue: yes") {
				t.Errorf("want address %s and the setting, got %s", address, lines[i])
			}
		}
	})
}
