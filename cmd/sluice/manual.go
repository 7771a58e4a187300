package main

import (
	"fmt"
	"io"
	"strings"

	"github.com/urfave/cli/v2"

	"sluice/cmd/internal/command"
	"sluice/router/control/schema"
)

// manualCommand prints a manual page in the language of man(1). The packages contain all
// of them: sluice(1), one for each command such as sluice-run(1), and sluice.conf(5).
func manualCommand() *cli.Command {
	return &cli.Command{
		Name:        "manual",
		Hidden:      true,
		ArgsUsage:   "[PAGE]",
		Description: "Without PAGE, it lists the names of all pages.",
		Action: func(c *cli.Context) error {
			pages := manual(c.App)
			if c.NArg() == 0 {
				for _, p := range pages {
					fmt.Fprintln(c.App.Writer, p.name)
				}
				return nil
			}
			for _, p := range pages {
				if p.name == c.Args().First() {
					p.print(c.App.Writer)
					return nil
				}
			}
			return command.Usagef("there is no manual page %q; \"sluice manual\" lists the pages", c.Args().First())
		},
	}
}

// A page of the manual is made of the same texts as --help and the reference of the
// configuration.
type page struct {
	name  string // sluice-run.1
	about string
	body  strings.Builder
}

func manual(app *cli.App) (pages []*page) {
	main := &page{name: "sluice.1", about: app.Usage}
	main.section("SYNOPSIS")
	main.text("sluice COMMAND [OPTION]... [ARGUMENT]...")
	main.section("COMMANDS")
	pages = append(pages, main)
	for name, c := range allCommands(app) {
		title := "sluice-" + strings.ReplaceAll(name, " ", "-")
		main.item(title+"(1)", c.Usage)
		p := &page{name: title + ".1", about: c.Usage}
		p.section("SYNOPSIS")
		p.text(strings.TrimSpace("sluice " + name + " [OPTION]... " + c.ArgsUsage))
		p.section("DESCRIPTION")
		p.text(c.Description)
		if len(c.Subcommands) > 0 {
			p.section("SUBCOMMANDS")
		}
		for _, sub := range c.Subcommands {
			p.item(title+"-"+sub.Name+"(1)", sub.Usage)
		}
		p.section("OPTIONS")
		own, common := visibleOptions(c)
		for _, f := range own {
			p.item(optionText(f))
		}
		p.item("--help, -h", "show help")
		if common {
			p.text("The options for connecting, such as --url and --user, are explained in sluice-options(1).")
			p.seeAlso("sluice(1)", "sluice-options(1)", "sluice.conf(5)")
		} else {
			p.seeAlso("sluice(1)", "sluice.conf(5)")
		}
		pages = append(pages, p)
	}
	main.section("DESCRIPTION")
	main.text(app.Description)
	main.seeAlso("sluice.conf(5)")
	return append(pages, configurationPage())
}

// configurationPage describes what a configuration may have.
func configurationPage() *page {
	p := &page{name: "sluice.conf.5", about: "configuration of the AMQP router sluice"}
	p.section("DESCRIPTION")
	p.text("A configuration file has sections, and each section has attributes. \"sluice check FILE\" finds\n" +
		"the errors in it. Files in YAML or JSON have the same sections; their names end in .yaml or .json.\n\n" +
		"Numbers of bytes may have a suffix: k, M, G, T (powers of 1000) or Ki, Mi, Gi, Ti (powers of 1024).\n\n" +
		"Example:\n   listener {\n       host: 127.0.0.1\n       port: amqp\n   }")
	for _, e := range schema.Entities() {
		name := e.FileName()
		if e.Name == "vhostUserGroupSettings" {
			name = "groups of a vhost"
		} else if e.Kind != schema.File {
			continue
		}
		if e.Support != schema.Yes && e.Support != schema.Own {
			continue
		}
		p.section(strings.ToUpper(name))
		p.text(e.Doc)
		for _, a := range e.Attributes {
			if !a.Settable() || a.Doc == "" || a.Support == schema.Later || a.Support == schema.Never {
				continue
			}
			values := string(a.Type)
			if a.Type == schema.Enum {
				values = strings.Join(a.Enum, " | ")
			}
			about := a.Doc
			if a.Default != "" {
				about += " Default: " + a.Default + "."
			}
			p.item(a.Name+": "+values, about)
		}
	}
	p.seeAlso("sluice(1)", "sluice-check(1)")
	return p
}

func (p *page) print(w io.Writer) {
	name, section, _ := strings.Cut(p.name, ".")
	if before, last, conf := strings.Cut(section, "."); conf { // sluice.conf.5
		name, section = name+"."+before, last
	}
	fmt.Fprintf(w, ".TH %s %s \"\" \"sluice %s\"\n.SH NAME\n%s \\- %s\n%s",
		strings.ToUpper(name), section, versionText(), roff(name), roff(p.about), p.body.String())
}

func (p *page) section(name string) { fmt.Fprintf(&p.body, ".SH %s\n", roff(name)) }

// text adds paragraphs. Lines that are indented stay as they are, and a line before them
// such as "Examples:" is their heading.
func (p *page) text(text string) {
	for paragraph := range strings.SplitSeq(strings.TrimSpace(text), "\n\n") {
		p.body.WriteString(".PP\n")
		asIs := false
		for line := range strings.SplitSeq(paragraph, "\n") {
			if indented := strings.HasPrefix(line, "   "); indented != asIs {
				p.body.WriteString(map[bool]string{true: ".RS 4\n.nf\n", false: ".fi\n.RE\n"}[indented])
				asIs = indented
			}
			p.body.WriteString(roff(strings.TrimPrefix(line, "   ")) + "\n")
		}
		if asIs {
			p.body.WriteString(".fi\n.RE\n")
		}
	}
}

// item adds a name and what it means.
func (p *page) item(name, about string) {
	fmt.Fprintf(&p.body, ".TP\n\\fB%s\\fR\n%s\n", roff(name), roff(about))
}

func (p *page) seeAlso(pages ...string) {
	p.section("SEE ALSO")
	p.text(strings.Join(pages, ", "))
}

// roff writes text so that man shows it as it is.
func roff(text string) string {
	text = strings.NewReplacer(`\`, `\e`, "-", `\-`, "`", "").Replace(text)
	if strings.HasPrefix(text, ".") || strings.HasPrefix(text, "'") {
		text = `\&` + text
	}
	return text
}
