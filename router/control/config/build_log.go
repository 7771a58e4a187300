package config

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"sluice/router/control/files"
	"sluice/router/control/logging"
	"sluice/router/control/schema"
)

func (b *builder) addLog(e *entity) {
	l := decode(e, Log{Pos: e.pos})
	if g := e.get("enable"); g != nil {
		l.Enable = b.levels(g.text, g.value.pos)
	}
	switch l.Output {
	case "", "stderr", "stdout":
	case logging.Syslog:
		b.probeSyslog(e)
	default:
		if b.elsewhere {
			break
		}
		// Opening the file would create it, which checking must not do.
		dir := files.Whole(filepath.Dir(l.Output))
		if info, err := os.Stat(dir); errors.Is(err, fs.ErrNotExist) {
			b.mistake(e.posOf("outputFile"), "outputFile: the directory %s; create it, or use a file in another directory, stderr or stdout", files.Reason(err))
		} else if err != nil {
			b.mistake(e.posOf("outputFile"), "outputFile: %s", files.Reason(err))
		} else if !info.IsDir() {
			b.mistake(e.posOf("outputFile"), "outputFile: the log file cannot be in %s, because that is not a directory; use a file in another directory, stderr or stdout", dir)
		} else if info, err := os.Stat(l.Output); err == nil && info.IsDir() {
			b.mistake(e.posOf("outputFile"), "outputFile must be a file, but %s is a directory", files.Whole(l.Output))
		} else if err := files.Appendable(l.Output); b.probe && errors.Is(err, fs.ErrPermission) {
			b.warn(e.posOf("outputFile"), "you have no permission to write to %s; the user that runs the router needs it", files.Whole(l.Output))
		} else if err != nil {
			b.mistake(e.posOf("outputFile"), "outputFile: %s", files.Reason(err))
		}
	}
	g := e.get("module")
	if g == nil {
		return // reported
	}
	var ok bool
	if l.Module, ok = logging.ModuleNamed(g.text); !ok {
		panic("BUG: the schema has a module that logging lacks: " + g.text)
	}
	if first, twice := b.claim("log.module", g.text, e.pos); twice {
		b.mistake(g.value.pos, "there is already a log section for module %s %s; use only one", g.text, refer(e.pos, first))
		return
	}
	b.config.Logs = append(b.config.Logs, l)
}

// levels reads an enable attribute.
func (b *builder) levels(text string, pos Position) *logging.Mask {
	mask, err := logging.ParseEnable(text)
	if bad := (*logging.EnableError)(nil); errors.As(err, &bad) {
		names := logging.LevelNames()
		b.unknown(pos, either(names)+" (info+ is info and above)", schema.Nearest(strings.TrimRight(bad.Word, "+"), names), "%s is not a log level", quoted(bad.Word))
	}
	return &mask
}
