package main

import (
	"fmt"
	"regexp"
	"runtime"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"sluice/cmd/internal/command"
)

// release is the version of this source, unless a git tag names a later one. deploy/version.sh reads this line.
const release = "0.10.0"

// version is set by the linker: -X main.version=1.2.3.
var version = ""

// versionText returns the version in the form of deploy/version.sh, however the program was built.
func versionText() string {
	if version != "" {
		return strings.TrimPrefix(version, "v")
	}
	if info, ok := debug.ReadBuildInfo(); ok {
		return versionOf(info)
	}
	return release
}

// pseudoVersion matches what the go command makes for a commit without a tag: v0.0.0-TIME-COMMIT before the first tag,
// v1.2.4-0.TIME-COMMIT after v1.2.3, and v1.2.3-rc.1.0.TIME-COMMIT after v1.2.3-rc.1.
var pseudoVersion = regexp.MustCompile(`^(?:0\.0\.0-|(\d+\.\d+\.)(\d+)-0\.|(.+)\.0\.)\d{14}-[0-9a-f]{12}$`)

// versionOf converts what the go command has recorded from git.
func versionOf(info *debug.BuildInfo) string {
	tag, known := strings.CutPrefix(info.Main.Version, "v")
	if !known {
		return release
	}
	tag, changed := strings.CutSuffix(tag, "+dirty")
	switch m := pseudoVersion.FindStringSubmatch(tag); {
	case m == nil && !changed && !beforeRelease(tag):
		return tag
	case m == nil:
	case m[1] != "":
		next, _ := strconv.Atoi(m[2])
		tag = m[1] + strconv.Itoa(next-1)
	default:
		tag = m[3]
	}
	if beforeRelease(tag) {
		tag = release
	}
	vcs := map[string]string{}
	for _, s := range info.Settings {
		vcs[s.Key] = s.Value
	}
	committed, err := time.Parse(time.RFC3339, vcs["vcs.time"])
	if err != nil { // it was built from a module, not from a checkout
		return tag
	}
	text := fmt.Sprintf("%s+%s.%.12s", tag, committed.UTC().Format("20060102150405"), vcs["vcs.revision"])
	if changed {
		text += ".changed"
	}
	return text
}

// beforeRelease reports whether a tag is empty or has a lower number than release. A suffix such as -rc.1 does not count.
func beforeRelease(tag string) bool {
	numbers := func(text string) []int {
		n := make([]int, 3)
		_, _ = fmt.Sscanf(text, "%d.%d.%d", &n[0], &n[1], &n[2]) // what is missing stays 0
		return n
	}
	return slices.Compare(numbers(tag), numbers(release)) < 0
}

func versionCommand() *cli.Command {
	return &cli.Command{
		Name:        "version",
		Usage:       "print the version",
		Description: "Examples:\n   sluice version\n   sluice version -o json",
		Flags:       command.ObjectFlags(),
		Action: func(c *cli.Context) error {
			if c.NArg() > 0 {
				return command.Usagef("version takes no arguments; remove %q", c.Args().First())
			}
			if done, err := command.WriteValue(c, map[string]string{
				"version": versionText(), "go": runtime.Version(), "os": runtime.GOOS, "arch": runtime.GOARCH,
			}); done {
				return err
			}
			return printVersion(c)
		},
	}
}

func printVersion(c *cli.Context) error {
	_, err := fmt.Fprintf(c.App.Writer, "sluice %s (%s %s/%s)\n", versionText(), runtime.Version(), runtime.GOOS, runtime.GOARCH)
	return err
}
