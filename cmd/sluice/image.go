package main

import (
	"os"
	"slices"
	"strings"

	"sluice/cmd/internal/command"
)

// imageEntrypoint is the first argument in the container image, whose ENTRYPOINT is "sluice entrypoint".
const imageEntrypoint = "entrypoint"

const imageUsage = `the router needs to know who may connect; start the container in one of two ways

  with a configuration file that sets up logins ("docker run IMAGE guide configuration" has an example):
    docker run -p 5671:5671 -v "$PWD/conf:/etc/sluice:ro" IMAGE -c /etc/sluice/sluice.conf

  without logins, so that anyone who can reach the port can send and receive:
    docker run -p 127.0.0.1:5672:5672 IMAGE --allow-insecure`

// expandEntrypoint translates the arguments that follow "docker run IMAGE" into an ordinary command line. Options without
// a command are those of "sluice run". With --allow-insecure and no configuration file, the default listeners move to
// all addresses, because a published port cannot reach a container's loopback.
func expandEntrypoint(args []string) ([]string, error) {
	if len(args) < 2 || args[1] != imageEntrypoint {
		return args, nil
	}
	program, words := args[:1], args[2:]
	given := func(names ...string) bool {
		return slices.ContainsFunc(words, func(word string) bool {
			name, _, _ := strings.Cut(word, "=")
			return strings.HasPrefix(name, "-") && slices.Contains(names, strings.TrimLeft(name, "-"))
		})
	}
	implied := len(words) == 0 || strings.HasPrefix(words[0], "-")
	if given("help", "h", "version", "v") || (!implied && words[0] != "run") {
		return slices.Concat(program, words), nil
	}
	if !implied {
		words = words[1:]
	}
	run := []string{"run"}
	switch {
	case given("config", "c", "listen"):
	case given("allow-insecure") || os.Getenv("SLUICE_ALLOW_INSECURE") != "":
		run = append(run, "--listen=0.0.0.0:5672")
		if !given("http") {
			run = append(run, "--http=0.0.0.0:8672")
		}
	case implied:
		return nil, command.Usagef("%s", imageUsage)
	}
	return slices.Concat(program, run, words), nil
}
