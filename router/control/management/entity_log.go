package management

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"strings"

	"sluice/router/control/logging"
)

func (d *Desk) logKind() *kind {
	k := moduleKind("log", func(m logging.Module) map[string]any {
		s := d.router.Logs().Setting(m)
		if s.Module = m; m == logging.Default { // what holds where nothing is said
			s.Enable, s.Output = cmp.Or(s.Enable, new(logging.AtLeast(logging.Info))), cmp.Or(s.Output, "stderr")
			s.Timestamp, s.Source = cmp.Or(s.Timestamp, new(true)), cmp.Or(s.Source, new(false))
		}
		return configured("log", &s, nil)
	})
	k.update = d.updateLog
	return k
}

// moduleKind is a kind with an entity for each log module.
func moduleKind(name string, values func(logging.Module) map[string]any) *kind {
	return listedKind(name, logging.ModuleNames, func(module *string) string { return name + "/" + *module }, func(module *string) map[string]any {
		m, _ := logging.ModuleNamed(*module)
		return values(m)
	})
}

// updateLog changes what a module logs, and where. Null gives a setting back to
// DEFAULT.
func (d *Desk) updateLog(identity string, a attributes) error {
	m, _ := logging.ModuleNamed(strings.TrimPrefix(identity, "log/"))
	s := d.router.Logs().Setting(m)
	if v, has := a["enable"]; has {
		if s.Enable = nil; v != nil {
			mask, err := logging.ParseEnable(v.(string))
			if err != nil {
				return &Status{statusInternalError, fmt.Sprintf("CError: Configuration: '%s' is not a valid log level. Should be one of {none, trace, debug, info, notice, warning, error, critical}.", brief(v.(string)))}
			}
			s.Enable = &mask
		}
	}
	for name, to := range map[string]**bool{"includeTimestamp": &s.Timestamp, "includeSource": &s.Source} {
		if v, has := a[name]; has {
			if *to = nil; v != nil {
				yes := v.(bool)
				*to = &yes
			}
		}
	}
	if v, has := a["outputFile"]; has {
		s.Output, _ = v.(string)
		if v == "" {
			return noLogFile("", nil)
		}
	}
	if err := d.router.Logs().Set(s); err != nil {
		return noLogFile(s.Output, err)
	}
	d.router.LogsChanged()
	return nil
}

// noLogFile says it in the words of Qpid Dispatch, with the reason behind them.
func noLogFile(name string, err error) *Status {
	text := fmt.Sprintf("CError: Configuration: Failed to open log file '%s'", brief(name))
	if path := new(os.PathError); errors.As(err, &path) {
		text += ": " + path.Err.Error()
	} else if err != nil {
		text += ": " + err.Error()
	}
	return &Status{statusInternalError, text}
}

func (d *Desk) logStatsKind() *kind {
	return moduleKind("logStats", func(m logging.Module) map[string]any {
		v := map[string]any{"name": m.String()}
		for l, n := range d.router.Logs().Counts(m) {
			v[logging.Level(l).String()+"Count"] = small(int64(n))
		}
		return v
	})
}

// getLog answers with the latest lines of the log, oldest first.
func (d *Desk) getLog(q *request) (*reply, error) {
	limit := maxLogLines
	if v := q.property("limit"); v != nil {
		if limit = min(q.number("limit", v), maxLogLines); q.err != nil {
			return nil, q.err
		}
	}
	fine, _ := q.property("microsecond").(bool) // sluice's own: lines of several routers can be put in order
	list := []any{}
	for _, l := range d.router.Logs().Recent(limit) {
		row := []any{l.Module.String(), l.Level.String(), l.Text, nil, nil, small(l.Time.Unix())}
		if l.File != "" {
			row[3], row[4] = l.File, int32(l.Line)
		}
		if fine {
			row = append(row, int32(l.Time.Nanosecond()/1000))
		}
		list = append(list, row)
	}
	return value(statusOK, list)
}
