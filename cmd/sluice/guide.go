package main

import (
	"cmp"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"

	"github.com/urfave/cli/v2"
	"golang.org/x/term"

	"sluice/cmd/internal/command"
	"sluice/cmd/internal/markdown"
	"sluice/deploy"
	"sluice/router/control/schema"
)

// mostColumns is the widest text that is easy to read.
const mostColumns = 100

func guideCommand() *cli.Command {
	return &cli.Command{
		Name:      "guide",
		Usage:     "list the guide's chapters, or show one",
		ArgsUsage: "[CHAPTER]",
		Description: "Without CHAPTER, lists the chapters. A unique prefix of a name is enough. Output to a file\n" +
			"or pipe is Markdown.\n\n" +
			"Examples:\n   sluice guide\n   sluice guide clients\n   sluice guide trouble",
		Action: func(c *cli.Context) error {
			if c.NArg() > 1 {
				return command.Usagef("guide takes only one CHAPTER; remove %q", c.Args().Get(1))
			}
			if c.NArg() == 0 {
				for _, ch := range deploy.Chapters() {
					fmt.Fprintf(c.App.Writer, "%-24s %s\n", ch.Name, ch.Title)
				}
				fmt.Fprintln(c.App.Writer, "\nShow a chapter with \"sluice guide NAME\".")
				return nil
			}
			chapter, err := chapterNamed(c.Args().First())
			if err != nil {
				return err
			}
			return show(c.App.Writer, chapter.Text)
		},
	}
}

// releasedAbbreviations are prefixes that were unique in a release, and that later chapters have made ambiguous.
var releasedAbbreviations = map[string]string{"d": "delivery", "k": "kubernetes", "mes": "meshes", "mesh": "meshes"}

// chapterNamed returns the chapter with a name, or the only one whose name begins so.
func chapterNamed(name string) (*deploy.Chapter, error) {
	name = strings.ToLower(strings.TrimSuffix(name, ".md"))
	if full, ok := releasedAbbreviations[name]; ok {
		name = full
	}
	var names []string
	var found []deploy.Chapter
	for _, c := range deploy.Chapters() {
		if c.Name == name {
			return &c, nil
		}
		if strings.HasPrefix(c.Name, name) {
			found = append(found, c)
		}
		names = append(names, c.Name)
	}
	switch near := schema.Nearest(name, names); {
	case len(found) == 1:
		return &found[0], nil
	case len(found) > 1:
		return nil, command.Usagef("several chapters begin with %q, such as %s and %s; type more of the name", name, found[0].Name, found[1].Name)
	case near != "":
		return nil, command.Usagef("there is no chapter %q; did you mean %s?", name, near)
	}
	return nil, command.Usagef("there is no chapter %q; \"sluice guide\" lists the chapters", name)
}

// show writes Markdown. On a terminal it is easy to read, with a pager if there is one.
func show(w io.Writer, text string) error {
	f, ok := w.(*os.File)
	if !ok || !term.IsTerminal(int(f.Fd())) {
		_, err := io.WriteString(w, text)
		return err
	}
	width, _, err := term.GetSize(int(f.Fd()))
	if err != nil || width < 20 {
		width = mostColumns
	}
	text = markdown.Render(text, min(width, mostColumns))
	pager := strings.Fields(cmp.Or(os.Getenv("PAGER"), "less"))
	if len(pager) > 0 {
		cmd := exec.Command(pager[0], pager[1:]...)
		cmd.Env = append(os.Environ(), "LESS="+cmp.Or(os.Getenv("LESS"), "-FRX")) // colours; no pager for a short text
		cmd.Stdin, cmd.Stdout, cmd.Stderr = strings.NewReader(text), f, os.Stderr
		if cmd.Start() == nil {
			return cmd.Wait()
		}
	}
	_, err = io.WriteString(w, text)
	return err
}
