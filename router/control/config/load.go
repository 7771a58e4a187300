package config

import (
	_ "embed"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"sluice/router/control/files"
	"sluice/router/control/schema"
)

// Options say how files are loaded.
type Options struct {
	Hostname  string // makes the router id of the default configuration; empty: os.Hostname
	ID        string // the router id where the files give none, rather than a generated one
	Overrides Overrides
	Part      bool // of a configuration, whose rest is not there: what is missing may be in force
	Running   bool // read from a running router, which may be of an earlier release, so unsafe sections are not refused
	Elsewhere bool // what runs in another process: files that it names are not looked at, and passwords not resolved
	// Probe finds out what else would keep a router from starting on this machine now: unknown hosts, addresses that the machine does
	// not have, and no syslog. The router itself finds that out when it starts. Ports that are taken are no mistake: the router may run.
	Probe bool
	// Migrating names the program that a file was written for, if that is not this one. Each place at which a safe default would
	// change the file's behaviour is then an error, whose Repair keeps that behaviour.
	Migrating Predecessor

	meshFollows bool // the caller adds a mesh configuration, in place of the stored one
}

// A Predecessor is a program with other defaults than this one. The zero value stands for none.
type Predecessor int

// The predecessors whose files can be migrated.
const (
	Dispatch Predecessor = iota + 1
	Sluice08             // or an earlier release
	Sluice09
)

// openByDefault reports whether the listeners of p required neither a login nor TLS unless their sections said so.
func (p Predecessor) openByDefault() bool { return p == Dispatch || p == Sluice08 }

// maxFileSize is the longest configuration file, in bytes. Real ones have a few
// KiB; this is so that a device or a wrong file fails at once.
const maxFileSize = 4 << 20

//go:embed default.conf
var defaultConf string

// defaultFile stands for the embedded file in positions.
const defaultFile = "the default configuration"

// Load reads the files. If there is any mistake, the Config is nil, and all
// mistakes and warnings come as Problems, in the order of files and lines. If
// there is none, Problems is nil, and warnings are in the Config.
func Load(paths []string, opts Options) (*Config, Problems) {
	r := new(reporter)
	var sections []section
	for _, path := range paths {
		sections = append(sections, readFile(path, r)...)
	}
	return assemble(sections, opts, r)
}

// Default returns what runs without any configuration file: a standalone router
// named after the host.
func Default(hostname string) *Config {
	c, problems := LoadDefault(Options{Hostname: hostname})
	if len(problems) > 0 {
		panic("BUG: the default configuration: " + problems.Error())
	}
	return c
}

// LoadDefault is Load of the embedded default configuration.
func LoadDefault(opts Options) (*Config, Problems) {
	r := new(reporter)
	text := strings.ReplaceAll(defaultConf, "@HOSTNAME@", routerID(opts.Hostname))
	return assemble(parseConf(newSource(defaultFile, text), r), opts, r)
}

// LoadText is Load of one file whose text is given. The name of the file
// decides on the syntax.
func LoadText(file, text string, opts Options) (*Config, Problems) {
	r := new(reporter)
	return assemble(parseText(file, text, r), opts, r)
}

// routerID makes a valid router id of a host name.
func routerID(hostname string) string {
	if hostname == "" {
		hostname, _ = os.Hostname()
	}
	id := strings.Map(func(c rune) rune {
		if c == '"' || c == '\\' || c == '#' || c == '{' || !validIDRune(c) {
			return -1
		}
		return c
	}, hostname)
	for len(id) > maxIDLength {
		id = id[:maxIDLength]
	}
	if id = strings.ToValidUTF8(id, ""); id == "" {
		return "sluice"
	}
	return id
}

func readFile(path string, r *reporter) []section {
	whole := Position{File: path}
	f, err := os.Open(path)
	if err != nil {
		r.mistake(whole, "configuration file could not be opened: %s", reason(err))
		return nil
	}
	defer f.Close()
	if err := files.CheckFolder(filepath.Dir(path)); err != nil {
		r.mistake(whole, "%v", err)
		return nil
	}
	data, err := io.ReadAll(io.LimitReader(f, maxFileSize+1))
	switch {
	case err != nil:
		r.mistake(whole, "configuration file could not be read: %s", reason(err))
		return nil
	case len(data) == 0:
		r.mistake(whole, "configuration file was empty")
		return nil
	case len(data) > maxFileSize:
		r.mistake(whole, "configuration file must not be longer than %s", schema.FormatBytes(maxFileSize))
		return nil
	}
	return expand(parseText(path, string(data), r), r)
}

// reason is what the system says about a file, without the name of the file,
// which the position has already.
func reason(err error) string {
	var path *os.PathError
	if errors.As(err, &path) {
		return path.Err.Error() + files.SandboxHint(path)
	}
	return err.Error()
}

func parseText(file, text string, r *reporter) []section {
	text, err := files.Decode(file, []byte(text))
	if err != nil {
		r.mistake(Position{File: file}, "configuration file could not be read: %s", reason(err))
		return nil
	}
	if syntax, _ := looks(text); syntax != jsonSyntax && !strings.Contains(text, "\n") {
		text = unicodeLineEnds.Replace(text)
	}
	src := newSource(file, text)
	r.secrets.afterSecret = false
	named := confSyntax
	switch ext := strings.ToLower(filepath.Ext(file)); ext {
	case ".json", ".yaml", ".conf":
		named = syntax(ext)
	case ".yml":
		named = yamlSyntax
	default:
		r.warn(Position{File: file}, "the name does not end in .conf, .yaml, .yml or .json, so the router reads the file as .conf")
	}
	switch syntaxOf(src, named, r) {
	case jsonSyntax:
		return checkText(parseJSON(src, r), r)
	case yamlSyntax:
		return checkText(parseYAML(src, r), r)
	}
	return checkText(parseConf(src, r), r)
}

// assemble builds a configuration. That of a site includes what "sluice mesh apply" has given it.
func assemble(sections []section, opts Options, r *reporter) (*Config, Problems) {
	b := newBuilder(opts, r)
	if opts.meshFollows {
		b.scope = partial
	}
	c, problems := b.build(sections)
	if c == nil || c.MeshDir() == "" || opts.Part {
		return c, problems
	}
	c.Local = &localSections{slices.Concat(sections, b.fromPolicyDir), opts.Overrides, c.Warnings}
	if opts.Elsewhere || opts.meshFollows {
		return c, nil
	}
	return c.WithStoredMesh()
}

func newBuilder(opts Options, r *reporter) *builder {
	return &builder{
		reporter: r, config: &Config{}, names: map[string]Position{},
		defaultID: opts.ID, elsewhere: opts.Elsewhere, part: opts.Part, probe: opts.Probe, migrating: opts.Migrating, overrides: opts.Overrides,
		running: opts.Running,
	}
}

// build checks the sections one by one and together.
func (b *builder) build(sections []section) (*Config, Problems) {
	r := b.reporter
	b.files = fileOrder(sections)
	add := func(router bool) {
		for i, s := range sections {
			if isRouter(s) != router || r.full() {
				continue
			}
			b.next = Position{}
			if i+1 < len(sections) && sections[i+1].pos.File == s.pos.File {
				b.next = sections[i+1].pos
			}
			if e := checkSection(s, r); e != nil {
				b.add(e)
			}
		}
	}
	add(true) // it says where the users of listeners are
	add(false)
	b.finish()
	b.override(b.overrides)
	b.checkTogether()
	if len(r.mistakes) > 0 {
		all := append(r.mistakes, r.warnings...)
		b.sort(all)
		return nil, all
	}
	b.sort(r.warnings)
	b.config.Warnings = r.warnings
	return b.config, nil
}

func isRouter(s section) bool { return strings.EqualFold(s.name, "router") }

func fileOrder(sections []section) []string {
	var files []string
	seen := map[string]bool{}
	for _, s := range sections {
		if !seen[s.pos.File] {
			seen[s.pos.File] = true
			files = append(files, s.pos.File)
		}
	}
	return files
}

// sort puts problems in the order of the files.
func (b *builder) sort(ps Problems) {
	rank := map[string]int{}
	for i, file := range slices.Backward(b.files) {
		rank[file] = i + 1
	}
	slices.SortStableFunc(ps, func(x, y Problem) int {
		if x.Pos.File != y.Pos.File {
			return rank[x.Pos.File] - rank[y.Pos.File]
		}
		if x.Pos.Line != y.Pos.Line {
			return x.Pos.Line - y.Pos.Line
		}
		return x.Pos.Column - y.Pos.Column
	})
}

// refer says where another place is, in a message that already names this one.
func refer(from, to Position) string {
	if from.File == to.File {
		return fmt.Sprintf("on line %d", to.Line)
	}
	return "in " + to.String()
}
