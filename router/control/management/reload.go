package management

import (
	"errors"
	"slices"

	"sluice/amqp/encoding"
	"sluice/router/control/config"
)

// A reloader reads its configuration files again.
type reloader interface {
	// ReloadFiles returns nil if the router has none.
	ReloadFiles(fileAccess bool) *ReloadResult
}

// A ReloadResult is the outcome of RELOAD.
type ReloadResult struct {
	Applied, Failed, Restart []string
	Warnings                 config.Problems
	Err                      error // why the old configuration stays; config.Problems for mistakes in files
}

var errNoFiles = badRequest("this router is embedded in a program that gives it no configuration files to reload; change it through that program")

// reload answers RELOAD. A configuration that is refused is a result like any other, so its status is 200.
func (d *Desk) reload(q *request) (*reply, error) {
	r, ok := d.router.(reloader)
	if !ok {
		return nil, errNoFiles
	}
	fileAccess := d.mayNameFiles(q, "") == nil
	result := r.ReloadFiles(fileAccess)
	if result == nil {
		return nil, errNoFiles
	}
	problems, ok := errors.AsType[config.Problems](result.Err)
	if !ok && result.Err != nil {
		result.Failed = append([]string{result.Err.Error()}, result.Failed...)
	}
	list := []any{}
	for _, p := range slices.Concat(result.Warnings, problems) {
		entry := encoding.Map{
			{Key: "file", Value: p.Pos.File}, {Key: "line", Value: int64(p.Pos.Line)}, {Key: "column", Value: int64(p.Pos.Column)},
			{Key: "warning", Value: p.Warning},
		}
		if fileAccess { // the text may quote the file
			entry = append(entry, encoding.MapEntry{Key: "text", Value: p.Message()})
		}
		list = append(list, entry)
	}
	return value(statusOK, encoding.Map{
		{Key: "reloaded", Value: result.Err == nil}, {Key: "applied", Value: texts(result.Applied)}, {Key: "failed", Value: texts(result.Failed)},
		{Key: "restart", Value: texts(result.Restart)}, {Key: "problems", Value: list},
	})
}
