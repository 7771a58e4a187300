package migrate

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"sluice/router/control/config"
	"sluice/router/control/files"
)

// ConfigName is the name of the new configuration in its folder. It is the one that the systemd unit runs.
const ConfigName = "sluice.conf"

// maxFile is the longest file that is taken over, in bytes.
const maxFile = 64 << 20

// maxConfig is the longest configuration that the router reads.
const maxConfig = 4 << 20

// A Plan is what would be done with a configuration, and what people have to know.
type Plan struct {
	Text   string         // the new configuration
	Config *config.Config // what it runs; nil if there is a mistake that people must correct
	Read   []string       // files
	Files  []File         // to be written

	Mistakes config.Problems // in the old file; nothing can be written
	Blockers []string        // probes and metrics that would stop working
	First    []string        // has to be done before the router is replaced
	Notice   []string        // what clients will notice
	Look     []string        // works as before, and may not be intended
	Open     []string        // added lines that keep the old behaviour, and turn a safe default off

	file string // the old configuration
	text text
	dir  string

	fromSluice bool // the old configuration is that of an earlier release, not of Qpid Dispatch

	policyDir string // has to exist, even if no file is copied to it
}

// A File is one that is to be written.
type File struct {
	Path string
	What string
	data []byte
	mode os.FileMode
}

// New reads a configuration and what it names. Users and certificates are taken over only if there is a
// folder for them.
func New(file, dir string) (*Plan, error) { return newPlan(file, dir, false) }

// NewUpgrade is like New, for a configuration of an earlier release of sluice. The files that it names stay where they are.
func NewUpgrade(file, dir string) (*Plan, error) { return newPlan(file, dir, true) }

func newPlan(file, dir string, fromSluice bool) (*Plan, error) {
	info, err := os.Stat(file)
	if err != nil {
		return nil, err
	}
	source, err := files.ReadText(file, maxConfig)
	if err != nil {
		return nil, err
	}
	if strings.TrimSpace(source) == "" {
		return nil, fmt.Errorf("%s is empty", file)
	}
	if dir != "" {
		if dir, err = filepath.Abs(dir); err != nil {
			return nil, err
		}
	}
	p := &Plan{file: file, dir: dir, Read: []string{file}, fromSluice: fromSluice}
	if !p.read(source) {
		return p, nil
	}
	p.repair()
	if p.Config == nil {
		return p, nil
	}
	if fromSluice {
		p.Notice, p.Blockers = p.report(accessChanges), p.report(metricsChanges)
	} else {
		p.explain()
	}
	if dir != "" && !fromSluice {
		if err := p.takeOver(); err != nil {
			return nil, err
		}
	}
	from := file
	if abs, err := filepath.Abs(file); err == nil {
		from = abs
	}
	p.text = append(text{{text: "# Made by \"sluice migrate\" from " + from + `. Comments that begin with "sluice:" tell what has changed.`}}, p.text...)
	p.Text = p.text.String()
	if dir != "" {
		p.Files = append(p.Files, File{filepath.Join(dir, ConfigName), "the configuration", []byte(p.Text), files.Perm(file, info)})
	}
	return p, nil
}

// read takes the text in the .conf syntax. Other syntaxes are rewritten, and then lines are those of nobody's file.
func (p *Plan) read(s string) bool {
	switch strings.ToLower(filepath.Ext(p.file)) {
	case ".json", ".yaml", ".yml":
		conf, mistakes := config.ConfText(p.file, s)
		if p.Mistakes = mistakes; mistakes != nil {
			return false
		}
		p.text = newText(conf)
		for i := range p.text {
			p.text[i].from = 0
		}
	default:
		p.text = newText(s)
	}
	return true
}

// name is the name by which the text is loaded. Its end says which syntax it has.
func (p *Plan) name() string {
	return strings.TrimSuffix(p.file, filepath.Ext(p.file)) + ".conf"
}

// repair makes the repairs that problems carry, until there are none.
func (p *Plan) repair() {
	for range 10 { // a repair may uncover the next problem
		c, problems := config.LoadAs(p.name(), p.text.String(), config.Options{Migrating: true})
		if c != nil {
			problems = c.Warnings
		}
		var edits []edit
		edited := map[int]bool{} // by line
		for _, q := range problems {
			r := q.Repair
			if r != nil && r.Add != "" && r.Pos == (config.Position{}) {
				edits = append(edits, edit{len(p.text) + 1, "", appendSection(r.Section, p.keepOpen(q), r.Add)})
				continue
			}
			if r == nil || r.Pos.File != p.name() || !alone(p.text[r.Pos.Line-1].text, r.Pos.Column) {
				continue
			}
			if q.Differs {
				p.Notice = append(p.Notice, p.sentence(q))
			}
			if edited[r.Pos.Line] {
				continue
			}
			edited[r.Pos.Line] = true
			if r.Add != "" {
				edits = append(edits, edit{r.Pos.Line, "", add(p.keepOpen(q), r.Add)})
				continue
			}
			if r.Value != "" {
				old, _, _ := strings.Cut(attribute.FindStringSubmatch(p.text[r.Pos.Line-1].text)[4], "#")
				edits = append(edits, edit{r.Pos.Line, q.Text, revalue(strings.TrimSpace(old), r.Value)})
				continue
			}
			if r.Rename != "" {
				was := attribute.FindStringSubmatch(p.text[r.Pos.Line-1].text)[2]
				edits = append(edits, edit{r.Pos.Line, was + " has a new name: " + r.Rename, rename(r.Rename)})
				continue
			}
			if !q.Warning {
				p.First = append(p.First, p.sentence(q))
			}
			edits = append(edits, edit{r.Pos.Line, cmp.Or(r.Why, q.Text), leaveOut})
		}
		if edits == nil {
			p.Config, p.Mistakes = c, nil
			if c == nil {
				for _, q := range problems {
					q.Pos = p.place(q.Pos)
					p.Mistakes = append(p.Mistakes, q)
				}
			}
			return
		}
		p.text = p.text.apply(edits)
	}
	panic("BUG: repairs of " + p.file + " do not end")
}

// keepOpen reports a repair that turns a safe default off, and returns the comment for the line that it adds.
func (p *Plan) keepOpen(q config.Problem) (comment string) {
	p.Open = append(p.Open, fmt.Sprintf("%v: added %s, so %s", p.place(q.Pos), q.Repair.Add, q.Repair.Why))
	return "this line keeps the former default, and leaves a door open: " + q.Repair.Why
}

// place returns the place in the old file.
func (p *Plan) place(pos config.Position) config.Position {
	if pos.File != p.name() {
		return pos
	}
	if pos = p.text.old(pos); pos.Line == 0 {
		pos.Column = 0
	}
	pos.File = p.file
	return pos
}

// sentence says what a problem is, and where.
func (p *Plan) sentence(q config.Problem) string {
	s := fmt.Sprintf("%v: %s", p.place(q.Pos), q.Text)
	if q.Expected != "" {
		s += "; use " + q.Expected
	}
	return s
}
