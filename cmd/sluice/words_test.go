package main

import (
	"io"
	"slices"
	"strings"
	"testing"

	"github.com/urfave/cli/v2"

	"sluice/cmd/internal/command"
	"sluice/tests/harness/home"
)

func TestCompletionOfArguments(t *testing.T) {
	home.New(t)
	err := command.EditContexts(&cli.Context{}, func(s *command.Contexts) error {
		s.Contexts["prod"] = map[string]string{"url": "amqp://h"}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	app := newApp(io.Discard, io.Discard)
	for line, want := range map[string]string{
		"context use p":  "prod",
		"context add p":  "",
		"context list p": "",
		"manage query p": "",

		// Only an option with a value consumes the next word.
		"manage --force forg":   "forget",
		"manage --type forg":    "",
		"manage --type t forg":  "forget",
		"manage --force a forg": "",
		"manage --unknown forg": "forget",
		"mesh --edge invi":      "invite",
		"mesh --dir invi":       "",
	} {
		var got []string
		for _, w := range complete(app, strings.Fields(line)) {
			got = append(got, w.text)
		}
		if !slices.Equal(got, strings.Fields(want)) {
			t.Errorf("%s: got %q, want %q", line, got, want)
		}
	}
}

func TestCompletionTakesOneShell(t *testing.T) {
	for line, want := range map[string]int{"completion bash": 0, "completion bash zsh": 2} {
		if _, stderr, status := typed(strings.Fields(line)...); status != want {
			t.Errorf("%s: status %d, want %d: %s", line, status, want, stderr)
		}
	}
}

func TestEmptyArgumentAfterAnOptionalValue(t *testing.T) {
	got := flagsFirst(newApp(io.Discard, io.Discard), []string{"sluice", "stat", "--watch", ""})
	if want := []string{"sluice", "stat", "--watch", "--", ""}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestFormerMechanismLists(t *testing.T) {
	for _, list := range []string{"ANONYMOUS,PLAIN", "ANONYMOUS PLAIN"} {
		if got := mechanism(list); got != "plain" {
			t.Errorf("%s: got %q", list, got)
		}
	}
}

func TestManualTextIsNeverARoffRequest(t *testing.T) {
	for in, want := range map[string]string{"a.'": "a.'", ".a": `\&.a`, "'a": `\&'a`} {
		if got := roff(in); got != want {
			t.Errorf("%s: got %s, want %s", in, got, want)
		}
	}
}
