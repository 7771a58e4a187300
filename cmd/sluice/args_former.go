package main

import (
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"sluice/cmd/internal/command"
	"sluice/router/control/auth"
)

// former are options of qdstat and qdmanage by what they are called here. A value
// is put after prefix.
var former = map[string]struct{ name, prefix string }{
	"-b":                             {"--url", ""},
	"--bus":                          {"--url", ""},
	"--ssl-certificate":              {"--cert", ""},
	"--ssl-key":                      {"--key", ""},
	"--ssl-trustfile":                {"--cacert", ""},
	"--ssl-password":                 {"--key-password", ""},
	"--ssl-password-file":            {"--key-password", "file:"},
	"--ssl-disable-peer-name-verify": {"--no-hostname", ""},
	"--sasl-mechanisms":              {"--sasl", ""},
	"--sasl-username":                {"--user", ""},
	"--sasl-password":                {"--password", ""},
	"--sasl-password-file":           {"--password", "file:"},
	"--all-routers":                  {"--all", ""},
	"--verbose":                      {"--wide", ""},
	"-v":                             {"--wide", ""},
}

// notHere are options of the programs before, by command, that have no counterpart,
// and what to do instead.
var notHere = map[string]map[string]string{
	"stat": {
		"--all-entities": "use \"sluice stat config\" to see the configuration",
	},
	"run": {
		"-d":        "start the router with systemd, or with \"sluice run &\"",
		"--daemon":  "start the router with systemd, or with \"sluice run &\"",
		"-P":        "remove it: sluice writes no file with its process id",
		"--pidfile": "remove it: sluice writes no file with its process id",
		"-U":        "set User= in the systemd unit, or start the router as that user",
		"--user":    "set User= in the systemd unit, or start the router as that user",
		"-I":        "remove it: sluice needs no Python library",
		"--include": "remove it: sluice needs no Python library",
	},
}

// modern returns a command line in which options of qdrouterd, qdstat and qdmanage
// have the names that they have here, or says what is not there.
func modern(app *cli.App, args []string) ([]string, error) {
	if len(args) > 1 && (args[1] == "-c" || args[1] == "--config" || strings.HasPrefix(args[1], "--config=")) {
		args = slices.Insert(slices.Clone(args), 1, "run") // as qdrouterd -c FILE
	}
	if len(args) > 1 {
		if _, is := notHere["run"][args[1]]; is {
			args = slices.Insert(slices.Clone(args), 1, "run")
		}
	}
	if len(args) < 3 {
		return args, nil
	}
	cmd := app.Command(args[1])
	if cmd == nil {
		return args, nil
	}
	tools := cmd.Name == "stat" || cmd.Name == "manage" || cmd.Name == "reload"
	if !tools && cmd.Name != "run" {
		return args, nil
	}
	out, secure := slices.Clone(args[:2]), false
	for i := 2; i < len(args); i++ {
		arg := args[i]
		if arg == "--" {
			out = append(out, args[i:]...)
			break
		}
		name, value, given := strings.Cut(arg, "=")
		if text := notHere[cmd.Name][name]; text != "" {
			return nil, command.Usagef("%s is not supported; %s", name, text)
		}
		now, is := former[name]
		switch takes := tools && valued(cmd, name); {
		case !is || !tools || has(cmd, name):
			out = append(out, arg)
			if takes && !given && i+1 < len(args) { // a value that may look like an option
				i++
				out = append(out, args[i])
			}
			continue
		case !valued(cmd, now.name):
			out = append(out, now.name)
		case !given && i+1 == len(args):
			return nil, command.Usagef("%s needs a value", name)
		default:
			if !given {
				i++
				value = args[i]
			}
			if now.name == "--sasl" {
				value = mechanism(value)
			}
			out = append(out, now.name+"="+now.prefix+value)
		}
		secure = secure || strings.HasPrefix(name, "--ssl-")
	}
	if secure { // HOST:PORT is encrypted, as with those programs
		for i, arg := range out {
			if url, is := strings.CutPrefix(arg, "--url="); is && !strings.Contains(url, "://") {
				out[i] = "--url=amqps://" + url
			}
		}
	}
	return out, nil
}

// flagOf returns the option of a command with a name as it is typed.
func flagOf(c *cli.Command, name string) cli.Flag {
	for _, f := range c.Flags {
		for _, n := range f.Names() {
			if name == dashes(n) {
				return f
			}
		}
	}
	return nil
}

// has tells whether a command has an option with this name.
func has(c *cli.Command, name string) bool { return flagOf(c, name) != nil }

// valued tells whether an option has a value in the next argument, if not after "=".
func valued(c *cli.Command, name string) bool {
	switch flagOf(c, name).(type) {
	case nil, *cli.BoolFlag, *cli.GenericFlag:
		return false
	}
	return true
}

// mechanism chooses from a list of SASL mechanisms the strongest that there is here.
func mechanism(list string) string {
	given := strings.FieldsFunc(strings.ToLower(list), func(c rune) bool { return c == ' ' || c == ',' })
	for _, name := range []string{"external", "scram-sha-512", "scram-sha-256", "scram-sha-1", "plain", "anonymous"} {
		if slices.Contains(given, name) {
			return name
		}
		if name == "scram-sha-1" && slices.ContainsFunc(given, func(n string) bool { return auth.ReplacedByScram(strings.ToUpper(n)) }) {
			return "scram"
		}
	}
	return list
}
