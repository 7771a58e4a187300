package arch

import (
	"path"
	"strings"
	"testing"
)

func isCommandGroup(dir string) bool {
	return path.Dir(dir) == "cmd/internal" && strings.HasSuffix(dir, "cmd")
}

// Only cmd/sluice knows the groups of commands. They share code through package command, and the other packages of
// cmd/internal know nothing of the command line.
func TestCommandGroupsAreApart(t *testing.T) {
	const shared = "cmd/internal/command"
	for _, f := range load(t) {
		if !under(f.dir, "cmd/internal") {
			continue
		}
		for _, i := range f.imports {
			dir := strings.TrimPrefix(i, module)
			if isCommandGroup(dir) {
				t.Errorf("%s imports %s; move what they share to %s", f.path, i, shared)
			}
			commandLine := dir == shared || strings.HasPrefix(i, "github.com/urfave/cli")
			if commandLine && !under(f.dir, shared) && !isCommandGroup(f.dir) {
				t.Errorf("%s imports %s, which is only for commands", f.path, i)
			}
		}
	}
}
