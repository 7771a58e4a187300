package main

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"sluice/cmd/internal/admincmd"
	"sluice/cmd/internal/command"
	"sluice/cmd/internal/configcmd"
	"sluice/cmd/internal/stat"
	"sluice/router/control/schema"
)

// completions are the scripts that make a shell ask "sluice complete" for the words that
// may come next. They know nothing of the commands themselves.
var completions = map[string]string{
	"bash": `# bash completion for sluice
_sluice() {
	local word
	COMPREPLY=()
	while IFS=$'\t' read -r word _; do
		COMPREPLY+=("$word")
	done < <("${COMP_WORDS[0]}" complete -- "${COMP_WORDS[@]:1:COMP_CWORD}" 2>/dev/null)
}
complete -o default -F _sluice sluice
`,
	"zsh": `#compdef sluice
_sluice() {
	local word about
	local -a found
	while IFS=$'\t' read -r word about; do
		found+=("${word//:/\\:}:$about")
	done < <("${words[1]}" complete -- "${(@)words[2,CURRENT]}" 2>/dev/null)
	if (( $#found )); then
		_describe sluice found
	else
		_files
	fi
}
if [ "$funcstack[1]" = _sluice ]; then
	_sluice "$@"
else
	compdef _sluice sluice
fi
`,
	"fish": `# fish completion for sluice
function __sluice_complete
	set -l words (commandline -opc) (commandline -ct)
	set -l found ($words[1] complete -- $words[2..-1] 2>/dev/null)
	if set -q found[1]
		printf '%s\n' $found
	else
		__fish_complete_path (commandline -ct)
	end
end
complete -c sluice -f -a '(__sluice_complete)'
`,
}

func completionCommand() *cli.Command {
	return &cli.Command{
		Name:      "completion",
		Usage:     "print a shell completion script",
		ArgsUsage: "bash | zsh | fish",
		Description: "Packages install these scripts. If you have built sluice yourself, save the script where\n" +
			"your shell looks for it.\n\n" +
			"Examples:\n" +
			"   sluice completion bash > ~/.local/share/bash-completion/completions/sluice\n" +
			"   sluice completion zsh > /usr/local/share/zsh/site-functions/_sluice\n" +
			"   sluice completion fish > ~/.config/fish/completions/sluice.fish",
		Action: func(c *cli.Context) error {
			script := completions[c.Args().First()]
			if script == "" || c.NArg() != 1 {
				return command.Usagef("completion needs the name of a shell: bash, zsh or fish")
			}
			fmt.Fprint(c.App.Writer, script)
			return nil
		},
	}
}

// completeCommand is what the scripts ask. Its arguments are the words behind sluice, up
// to that which is to be completed.
func completeCommand() *cli.Command {
	return &cli.Command{
		Name:   "complete",
		Hidden: true,
		Action: func(c *cli.Context) error {
			for _, w := range complete(c.App, c.Args().Slice()) {
				fmt.Fprintf(c.App.Writer, "%s\t%s\n", w.text, w.about)
			}
			return nil
		},
	}
}

// A word is one that may come next.
type word struct{ text, about string }

// complete returns the words that may stand for the last one. There are none where any
// word may stand, such as an address or a file.
func complete(app *cli.App, words []string) (found []word) {
	if len(words) == 0 {
		words = []string{""}
	}
	last := words[len(words)-1]
	offer := func(text, about string) {
		if strings.HasPrefix(text, last) {
			found = append(found, word{text, about})
		}
	}
	if len(words) == 1 {
		for _, c := range shown(app) {
			offer(c.Name, c.Usage)
		}
		return found
	}
	cmd := app.Command(words[0])
	if cmd == nil {
		return nil
	}
	if len(cmd.Subcommands) > 0 {
		name, rest := cutSubcommand(cmd, words[1:len(words)-1])
		all := subcommandFlags(cmd)
		switch sub, f := cmd.Command(name), command.FlagNamed(all, words[len(words)-2]); {
		case sub != nil:
			cmd, words = sub, slices.Concat(words[:1], rest, []string{last})
		case name != "":
			return nil
		case f != nil && takesValue(f):
			cmd = all
		default:
			for _, sub := range cmd.Subcommands {
				offer(sub.Name, sub.Usage)
			}
			return found
		}
	}
	if f := command.FlagNamed(cmd, words[len(words)-2]); f != nil && takesValue(f) {
		for _, v := range valuesOf(cmd, f.Names()[0]) {
			offer(v, "")
		}
		return found
	}
	if strings.HasPrefix(last, "-") {
		for _, f := range cmd.Flags {
			if v, ok := f.(cli.VisibleFlag); ok && !v.IsVisible() {
				continue
			}
			_, about := optionText(f)
			offer("--"+f.Names()[0], about)
		}
		offer("--help", "show help")
		return found
	}
	switch before := argumentsOf(cmd, words[1:len(words)-1]); {
	case len(before) == 1 && cmd.Name == "context" && before[0] != "add" && before[0] != "list":
		for _, name := range command.ContextNames() {
			offer(name, "")
		}
		return found
	case len(before) > 0:
		return nil
	}
	switch cmd.Name {
	case "stat":
		for _, v := range stat.Views {
			offer(v.Name, v.About)
		}
	case "manage":
		for _, o := range admincmd.Operations {
			offer(o, "")
		}
	case "explain":
		for _, e := range configcmd.Explained() {
			offer(e.FileName(), e.Doc)
			if strings.HasPrefix(last, e.FileName()+".") {
				for _, a := range e.Attributes {
					offer(e.FileName()+"."+a.Name, a.Doc)
				}
			}
		}
	case "context":
		for _, verb := range configcmd.ContextVerbs {
			offer(verb, "")
		}
	case "users":
		for _, verb := range slices.Sorted(maps.Keys(configcmd.UsersVerbs)) {
			offer(verb, "")
		}
	case "completion":
		for _, shell := range slices.Sorted(maps.Keys(completions)) {
			offer(shell, "")
		}
	}
	return found
}

// shown are the commands that people type.
func shown(app *cli.App) []*cli.Command {
	return slices.DeleteFunc(slices.Clone(app.Commands), func(c *cli.Command) bool { return c.Hidden })
}

// takesValue tells whether the word behind a flag belongs to it.
func takesValue(f cli.Flag) bool {
	switch f.(type) {
	case *cli.BoolFlag, *cli.GenericFlag:
		return false
	}
	return true
}

// argumentsOf returns the words that are neither flags nor their values.
func argumentsOf(c *cli.Command, words []string) (rest []string) {
	for i := 0; i < len(words); i++ {
		if !strings.HasPrefix(words[i], "-") {
			rest = append(rest, words[i])
		} else if f := command.FlagNamed(c, words[i]); f != nil && takesValue(f) {
			i++
		}
	}
	return rest
}

// valuesOf returns what a flag may be set to, as far as that is a list.
func valuesOf(c *cli.Command, flag string) (values []string) {
	switch flag {
	case "output":
		return command.OutputFormats(c)
	case "context":
		return command.ContextNames()
	case "log-format":
		return []string{"console", "json"}
	case "sasl":
		return []string{"none", "anonymous", "scram", "plain", "external", "oauthbearer", "xoauth2"}
	case "type":
		for _, e := range schema.Entities() {
			if e.Kind == schema.File || e.Kind == schema.Operational {
				values = append(values, e.FileName())
			}
		}
	}
	return values
}
