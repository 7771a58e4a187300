package main

import (
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"sluice/cmd/internal/command"
)

// flagsFirst moves the flags of a command before its other arguments, because
// cli stops looking for flags at the first of those, and "sluice send queue
// --count 3" is what people write. After "--" everything is an argument.
func flagsFirst(app *cli.App, args []string) []string {
	if len(args) > 1 && args[1] == "help" { // "sluice help send"
		args = slices.Concat(args[:1], args[2:min(len(args), 4)], []string{"--help"})
	}
	if len(args) < 3 {
		return args
	}
	cmd := app.Command(args[1])
	if cmd == nil {
		return args
	}
	head, words := args[:2], args[2:]
	if len(cmd.Subcommands) > 0 {
		name, others := cutSubcommand(cmd, words)
		switch sub := cmd.Command(name); {
		case sub != nil:
			cmd, head, words = sub, slices.Concat(head, []string{name}), others
		case name == "help" && len(others) > 0:
			return flagsFirst(app, slices.Concat(head, others, []string{"--help"}))
		case name == "help" || slices.Contains(words, "--help") || slices.Contains(words, "-h"):
			return slices.Concat(head, []string{"--help"})
		case name == "": // cli reports the options that no subcommand has
			all := subcommandFlags(cmd)
			return slices.Concat(head, slices.DeleteFunc(slices.Clone(words), func(word string) bool {
				option, _, _ := strings.Cut(word, "=")
				return !strings.HasPrefix(word, "-") || command.FlagNamed(all, option) != nil
			}))
		default:
			return slices.Concat(head, []string{"--", name})
		}
	}
	return slices.Concat(head, sortWords(cmd, words))
}

// sortWords returns the options of a command, and then its arguments.
func sortWords(command *cli.Command, args []string) []string {
	takesValue, mayTake := map[string]bool{}, map[string]bool{}
	for _, f := range command.Flags {
		_, isBool := f.(*cli.BoolFlag)
		_, isOptional := f.(*cli.GenericFlag)
		for _, name := range f.Names() {
			takesValue[name] = !isBool && !isOptional
			mayTake[name] = isOptional
		}
	}
	var flags, rest []string
	for i := 0; i < len(args); i++ {
		arg := args[i]
		if arg == "--" {
			rest = append(rest, args[i+1:]...)
			break
		}
		name := strings.TrimLeft(arg, "-")
		if name == arg || name == "" { // no flag; "-" alone is an argument
			rest = append(rest, arg)
			continue
		}
		if name == "help" || arg == "-h" { // whatever else there is
			return []string{"--help"}
		}
		flags = append(flags, arg)
		switch short := name[:1]; {
		case mayTake[name]:
			if i+1 < len(args) && startsWithDigit(args[i+1]) {
				i++
				flags[len(flags)-1] += "=" + args[i]
			}
		case takesValue[name] && i+1 < len(args):
			i++
			flags = append(flags, withUnit(command, name, args[i]))
		case takesValue[name]: // and has none, which cli must see
			return flags
		case !strings.HasPrefix(arg, "--") && len(name) > 1 && name[1] != '=' && takesValue[short] && !isFlag(takesValue, name): // -n3
			flags = append(flags[:len(flags)-1], "-"+short, withUnit(command, short, name[1:]))
		case strings.Contains(name, "="):
			option, value, _ := strings.Cut(name, "=")
			flags[len(flags)-1] = strings.TrimSuffix(arg, value) + withUnit(command, option, value)
		}
	}
	if len(rest) > 0 {
		flags = append(append(flags, "--"), rest...)
	}
	return flags
}

// withUnit turns plain seconds into what cli can parse, if the option takes a duration.
func withUnit(cmd *cli.Command, option, value string) string {
	_, isDuration := flagOf(cmd, dashes(option)).(*cli.DurationFlag)
	if d, err := command.ParseTime(value); isDuration && err == nil {
		return d.String()
	}
	return value
}

// isFlag reports whether name, which may have a value after "=", is a flag.
func isFlag(flags map[string]bool, name string) bool {
	name, _, _ = strings.Cut(name, "=")
	_, is := flags[name]
	return is
}

// startsWithDigit tells whether an argument is the value of the flag before it,
// which may have one.
func startsWithDigit(arg string) bool { return arg != "" && '0' <= arg[0] && arg[0] <= '9' }
