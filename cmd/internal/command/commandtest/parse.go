package commandtest

import (
	"fmt"
	"strings"
	"testing"

	"github.com/urfave/cli/v2"

	"sluice/cmd/internal/command"
)

// Parse returns the context that the action of cmd would get for a command line. Options must precede arguments, and two
// apostrophes stand for an empty word. The output of the context can be read with fmt.Sprint.
func Parse(t *testing.T, cmd *cli.Command, line string) (parsed *cli.Context) {
	t.Helper()
	args := []string{"sluice", cmd.Name}
	for word := range strings.FieldsSeq(line) {
		args = append(args, strings.Trim(word, "'"))
	}
	cmd.Action = func(c *cli.Context) error {
		parsed = c
		return nil
	}
	app := &cli.App{Commands: []*cli.Command{cmd}, Writer: new(strings.Builder), ErrWriter: new(strings.Builder), DisableSliceFlagSeparator: true}
	if err := app.Run(args); err != nil {
		t.Fatalf("%s: %v", line, err)
	}
	return parsed
}

// ExitOf returns the exit status and the message that err leads to, or "ok".
func ExitOf(err error) string {
	if err == nil {
		return "ok"
	}
	return fmt.Sprintf("%d: %v", command.StatusOf(err), err)
}
