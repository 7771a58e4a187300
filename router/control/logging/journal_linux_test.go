package logging

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"
)

func TestJournal(t *testing.T) {
	for name, c := range map[string]struct {
		opts       Options
		redirected bool
		want       string
	}{
		"console":    {want: "<5>SERVER (notice) ready\n<3>SERVER (error) two\\n<0>lines\n"},
		"own format": {opts: Options{TimeFormat: "%Y"}, want: "<5>1970 SERVER (notice) ready\n<3>1970 SERVER (error) two\\n<0>lines\n"},
		"redirected": {
			opts: Options{TimeFormat: "%Y"}, redirected: true,
			want: "1970 SERVER (notice) ready\n1970 SERVER (error) two\\n<0>lines\n",
		},
		"JSON": {
			opts: Options{Format: JSON},
			want: `<5>{"level":"notice","time":"1970-01-01T00:00:00.000000Z","module":"SERVER","message":"ready"}` + "\n" +
				`<3>{"level":"error","time":"1970-01-01T00:00:00.000000Z","module":"SERVER","message":"two\n<0>lines"}` + "\n",
		},
	} {
		t.Run(name, func(t *testing.T) {
			path := filepath.Join(t.TempDir(), "stream")
			stream, err := os.Create(path)
			var stat syscall.Stat_t
			if err := errors.Join(err, syscall.Stat(path, &stat)); err != nil {
				t.Fatal(err)
			}
			if c.redirected {
				stat.Ino++
			}
			t.Setenv("JOURNAL_STREAM", fmt.Sprintf("%d:%d", stat.Dev, stat.Ino))
			c.opts.Stderr, c.opts.Now = stream, time.Unix(0, 0).UTC
			logs := New(c.opts)
			log := logs.Logger(Server)
			Notice(&log).Msg("ready")
			log.Error().Msg("two\n<0>lines")
			logs.sinks["stderr"].flush(t.Context())

			got, err := os.ReadFile(path)
			if err := errors.Join(err, stream.Close()); err != nil || string(got) != c.want {
				t.Errorf("%v; got\n%swant\n%s", err, got, c.want)
			}
		})
	}
}
