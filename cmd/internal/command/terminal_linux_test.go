package command

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"golang.org/x/sys/unix"
)

// openTerminal returns the two ends of a new pseudoterminal.
func openTerminal(t *testing.T) (keyboard, terminal *os.File) {
	t.Helper()
	keyboard, err := os.OpenFile("/dev/ptmx", os.O_RDWR|unix.O_NOCTTY, 0)
	if err != nil {
		t.Skipf("no pseudoterminals: %v", err)
	}
	t.Cleanup(func() { _ = keyboard.Close() })
	if err := unix.IoctlSetPointerInt(int(keyboard.Fd()), unix.TIOCSPTLCK, 0); err != nil {
		t.Fatal(err)
	}
	n, err := unix.IoctlGetUint32(int(keyboard.Fd()), unix.TIOCGPTN)
	if err != nil {
		t.Fatal(err)
	}
	terminal, err = os.OpenFile(fmt.Sprintf("/dev/pts/%d", n), os.O_RDWR|unix.O_NOCTTY, 0)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = terminal.Close() })
	return keyboard, terminal
}

func TestEnvironmentLimitsEscapes(t *testing.T) {
	_, terminal := openTerminal(t)
	for _, c := range []struct {
		term, noColor    string
		escapes, colours bool
	}{{"xterm", "", true, true}, {"xterm", "1", true, false}, {"dumb", "", false, false}} {
		t.Setenv("TERM", c.term)
		t.Setenv("NO_COLOR", c.noColor)
		if escapes, colours := TakesEscapes(terminal), IsTerminal(terminal); escapes != c.escapes || colours != c.colours {
			t.Errorf("%+v: got %v and %v", c, escapes, colours)
		}
	}
	if err := terminal.Close(); err != nil || OnTerminal(terminal) {
		t.Errorf("a closed file counts as a terminal (%v)", err)
	}
}

func TestScreenSize(t *testing.T) {
	_, terminal := openTerminal(t)
	for size, want := range map[unix.Winsize][2]int{{Col: 100, Row: 30}: {100, 30}, {Col: 100}: {80, 24}, {Row: 30}: {80, 24}} {
		if err := unix.IoctlSetWinsize(int(terminal.Fd()), unix.TIOCSWINSZ, &size); err != nil {
			t.Fatal(err)
		}
		if width, height, is := Screen(terminal); !is || [2]int{width, height} != want {
			t.Errorf("%+v: got %d, %d, %v", size, width, height, is)
		}
	}
}

func TestPasswordIsTypedTwice(t *testing.T) {
	defer func(stdin *os.File) { os.Stdin = stdin }(os.Stdin)
	for typed, want := range map[string]string{
		"secret\nsecret\n": "secret, <nil>",
		"secret\nother\n":  "secret, the passwords differ; nothing has changed",
	} {
		keyboard, terminal := openTerminal(t)
		os.Stdin = terminal
		if _, err := keyboard.WriteString(typed); err != nil {
			t.Fatal(err)
		}
		var prompts strings.Builder
		c := parse(t, "")
		c.App.ErrWriter = &prompts
		password, err := NewPassword(c, "alice")
		if got := fmt.Sprintf("%s, %v", password, err); got != want || prompts.String() != "Password of alice: \nAgain: \n" {
			t.Errorf("%q: got %q after the prompts %q", typed, got, prompts.String())
		}
	}
}
