package management

import (
	"crypto/rand"
	"encoding/json"
	"errors"
	"path/filepath"
	"slices"

	"sluice/amqp/encoding"
	"sluice/router/control/config"
	"sluice/router/control/files"
)

// A ReloadResult is the outcome of RELOAD.
type ReloadResult struct {
	Applied, Failed, Restart []string
	Warnings                 config.Problems
	Err                      error // why the old configuration stays; config.Problems for mistakes in files
}

// maxPendingNames limits how many addresses with a pending change of settings are named in a reply.
const maxPendingNames = 20

var errNoFiles = badRequest("this router is embedded in a program that gives it no configuration files to reload; change it through that program")

// reload answers RELOAD. A configuration that is refused is a result like any other, so its status is 200.
//
// At a site, the reply also identifies a file with the error texts that managementFileAccess withholds, so that a command that
// can read the site's directory can show them.
func (d *Desk) reload(q *request) (*reply, error) {
	fileAccess := d.mayNameFiles(q, "") == nil
	result := d.router.ReloadFiles(fileAccess)
	if result == nil {
		return nil, errNoFiles
	}
	problems, ok := errors.AsType[config.Problems](result.Err)
	if !ok && result.Err != nil {
		result.Failed = append([]string{result.Err.Error()}, result.Failed...)
	}
	problems = slices.Concat(result.Warnings, problems)
	var details encoding.Map
	if !fileAccess && len(problems)+len(result.Failed) > 0 { // the texts may quote files
		details = d.keepDetails(result.Failed, problems)
		if len(result.Failed) > 0 {
			result.Failed = []string{config.Withhold(errors.New(result.Failed[0])).Error()}
		}
	}
	list := []any{}
	for _, p := range problems {
		entry := encoding.Map{
			{Key: "file", Value: p.Pos.File}, {Key: "line", Value: int64(p.Pos.Line)}, {Key: "column", Value: int64(p.Pos.Column)},
			{Key: "warning", Value: p.Warning},
		}
		if fileAccess {
			entry = append(entry, encoding.MapEntry{Key: "text", Value: p.Message()})
		}
		list = append(list, entry)
	}
	pending, _, _ := d.router.PendingAddresses(nil) // fails only at shutdown
	return value(statusOK, append(encoding.Map{
		{Key: "reloaded", Value: result.Err == nil}, {Key: "applied", Value: texts(result.Applied)}, {Key: "failed", Value: texts(result.Failed)},
		{Key: "restart", Value: texts(result.Restart)}, {Key: "problems", Value: list},
		{Key: "pending", Value: texts(pending[:min(len(pending), maxPendingNames)])}, {Key: "pendingCount", Value: int64(len(pending))},
	}, details...))
}

const detailsFile = "last-reload.json"

// keepDetails writes the withheld texts into a site's directory, so that file permissions decide who can read them. It
// returns the reply entries by which a client finds the file, or nil.
func (d *Desk) keepDetails(failed []string, problems config.Problems) encoding.Map {
	profiles := d.router.SSLProfiles()
	i := slices.IndexFunc(profiles, ofRunningSite)
	if i < 0 {
		return nil
	}
	id := rand.Text()
	path := files.Whole(filepath.Join(profiles[i].MeshDir, detailsFile))
	messages := []string{}
	for _, p := range problems {
		messages = append(messages, p.Message())
	}
	data, _ := json.Marshal(map[string]any{"id": id, "failed": failed, "problems": messages})
	if files.Replace(path, data, 0o600) != nil { // the reply says how else to get them
		return nil
	}
	return encoding.Map{{Key: "detailsFile", Value: path}, {Key: "detailsId", Value: id}}
}
