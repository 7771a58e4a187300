package autolinks

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"sluice/router/broker/containers"
)

var update = flag.Bool("update", false, "rewrite what scripts expect")

// Scripts are conversations with an Engine: a line of news, and behind ">" what it wants
// done. Pauses have no random part there.
func TestScripts(t *testing.T) {
	files, err := filepath.Glob("testdata/*.txt")
	if err != nil || len(files) == 0 {
		t.Fatal("no scripts", err)
	}
	for _, file := range files {
		t.Run(strings.TrimSuffix(filepath.Base(file), ".txt"), func(t *testing.T) {
			text, err := os.ReadFile(file)
			if err != nil {
				t.Fatal(err)
			}
			got := play(t, string(text))
			if *update {
				if err := os.WriteFile(file, []byte(got), 0o644); err != nil {
					t.Fatal(err)
				}
				return
			}
			if diff := cmp.Diff(string(text), got); diff != "" {
				t.Errorf("(-want +got)\n%s", diff)
			}
		})
	}
}

// play runs a script and returns it with what really comes.
func play(t *testing.T, script string) string {
	t.Helper()
	var b strings.Builder
	start := time.Unix(1000, 0)
	now := start
	e := NewEngine(func(time.Duration) time.Duration { return 0 })
	act := func() {
		for actions := e.Ready(now); len(actions) > 0; actions = e.Ready(now) {
			for _, a := range actions {
				switch a := a.(type) {
				case Attach:
					fmt.Fprintf(&b, "> %v attach %d at %d\n", now.Sub(start), a.Pair.AutoLink, a.Pair.Connection)
				case Leave:
					fmt.Fprintf(&b, "> %v leave %d at %d%s\n", now.Sub(start), a.Pair.AutoLink, a.Pair.Connection, map[bool]string{true: " at once"}[a.AtOnce])
				}
			}
		}
	}
	for line := range strings.Lines(script) {
		line = strings.TrimRight(line, "\n")
		if strings.HasPrefix(line, "> ") {
			continue
		}
		b.WriteString(line + "\n")
		f := strings.Fields(line)
		if len(f) == 0 || f[0] == "#" {
			continue
		}
		if f[0] == "wait" {
			d, err := time.ParseDuration(f[1])
			if err != nil {
				t.Fatal(err)
			}
			end := now.Add(d)
			for next := e.Next(); !next.IsZero() && !next.After(end); next = e.Next() {
				now = next
				act()
			}
			now = end
		} else {
			e.Step(now, event(t, f))
		}
		act()
	}
	return b.String()
}

func event(t *testing.T, f []string) Event {
	t.Helper()
	number := func(i int) (n uint64) {
		if _, err := fmt.Sscan(f[i], &n); err != nil {
			t.Fatalf("%v: %v", f, err)
		}
		return n
	}
	switch f[0] {
	case "added":
		return Added{number(1), containers.Selector{ID: f[2]}}
	case "removed":
		return Removed{number(1)}
	case "up":
		return Up{&containers.Container{Connection: number(1), ID: f[2]}}
	case "down":
		return Down{number(1)}
	case "answered":
		return Answered{Pair: Pair{number(1), number(2)}}
	case "ended":
		return Ended{Pair{number(1), number(2)}, "no"}
	case "busy":
		return Busy{Pair{number(1), number(2)}}
	}
	t.Fatalf("no such news: %v", f)
	return nil
}

// What has gone leaves nothing behind.
func TestEngine_Forgets(t *testing.T) {
	now := time.Unix(1000, 0)
	e := NewEngine(func(time.Duration) time.Duration { return 0 })
	for i := uint64(1); i <= 100; i++ {
		e.Step(now, Added{i, containers.Selector{Name: "clients"}})
	}
	for c := uint64(1); c <= 100; c++ {
		e.Step(now, Up{&containers.Container{Connection: c, ID: fmt.Sprint(c), Name: "clients"}})
		for len(e.Ready(now)) > 0 {
		}
		e.Step(now, Down{c})
	}
	e.Ready(now.Add(firstPause + lastPause + 1))
	if n := len(e.links) + len(e.due) + len(e.containers) + len(e.suspects); n != 0 {
		t.Errorf("%d things are remembered", n)
	}
}
