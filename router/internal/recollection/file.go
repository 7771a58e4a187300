package recollection

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net/url"
	"path/filepath"
	"slices"
	"time"

	"github.com/rs/zerolog"

	"sluice/router/address/subscription"
	"sluice/router/control/files"
	"sluice/router/forward"
	"sluice/router/forward/lasting"
)

const (
	version = 1
	// maxFileBytes is more than the names of all subscriptions that fit into a router's memory.
	maxFileBytes = 1 << 30
	// pause is the least time between two writes, and between two looks at a router that is still isolated.
	pause = time.Second
)

type content struct {
	Version       int      `json:"version"`
	Subscriptions []string `json:"subscriptions"`
}

// A File is the list of one router. A nil File stands for a router without a directory.
type File struct {
	path    string
	log     zerolog.Logger
	written []string // sorted
	isKnown bool     // the file exists, and can be read
}

// New returns the File of the router with this id, or nil if dir is empty.
func New(dir, routerID string, log zerolog.Logger) *File {
	if dir == "" {
		return nil
	}
	return &File{path: filepath.Join(dir, url.QueryEscape(routerID)+".subscriptions"), log: log}
}

// Read returns what the router knew before its start. Without a readable file, the router knows as little as one without a directory.
func (f *File) Read() forward.Recollection {
	if f == nil {
		return forward.Recollection{}
	}
	var durable []subscription.Spec
	data, err := files.Read(f.path, maxFileBytes)
	if err == nil {
		f.written, durable, err = decode(data)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		f.log.Warn().Err(err).Str("file", f.path).
			Msg("the list of durable subscriptions is unreadable, so durable events wait until the router has reached the mesh, which replaces the list")
	}
	f.isKnown = err == nil
	return forward.Recollection{Known: f.isKnown, Durable: durable}
}

func decode(data []byte) (names []string, specs []subscription.Spec, err error) {
	var c content
	if err := json.Unmarshal(data, &c); err != nil {
		return nil, nil, err
	}
	if c.Version != version {
		return nil, nil, fmt.Errorf("it has version %d, and this release reads version %d", c.Version, version)
	}
	for _, name := range c.Subscriptions {
		spec, ok := subscription.Parse(name)
		if !ok {
			return nil, nil, fmt.Errorf("%.100q is not a subscription", name)
		}
		specs = append(specs, spec)
	}
	return c.Subscriptions, specs, nil
}

// holdsPublishers reports whether publishers wait for a subscription with this status while it is absent.
func holdsPublishers(s lasting.Status) bool {
	return s.Has(lasting.Exists) && s.Has(lasting.Durable|lasting.Declared) && !s.Has(lasting.Closed)
}

// Maintain keeps the file up to date until ctx is done. While the router is isolated, it may know less than the file, and
// removes nothing.
func (f *File) Maintain(ctx context.Context, topics *forward.Topics) {
	if f == nil {
		return
	}
	changed := make(chan struct{}, 1)
	signal := func() {
		select {
		case changed <- struct{}{}:
		default:
		}
	}
	signal()
	defer topics.Roster.Watch(func(_ string, old, now lasting.View) {
		if holdsPublishers(old.Known) != holdsPublishers(now.Known) {
			signal()
		}
	})()
	hasFailed := false
	update := func() (isDone bool) {
		isIsolated := topics.IsIsolated()
		err := f.write(topics.Roster.All(), isIsolated)
		if err != nil && !hasFailed {
			f.logFailedWrite(err)
		}
		hasFailed = err != nil
		return !hasFailed && !isIsolated
	}
	defer update()
	for {
		select {
		case <-ctx.Done():
			return
		case <-changed:
		}
		if !update() {
			signal()
		}
		select {
		case <-ctx.Done():
			return
		case <-time.After(pause):
		}
	}
}

func (f *File) logFailedWrite(err error) {
	event, consequence := f.log.Info(), "durable events wait until it has reached the mesh"
	if f.isKnown {
		event, consequence = f.log.Warn(), "it may accept events that newer subscriptions miss"
	}
	event.Err(err).Str("file", f.path).Msg("the list of durable subscriptions cannot be written; if the router starts offline, " + consequence)
}

func (f *File) write(all map[string]lasting.View, onlyAdds bool) error {
	if onlyAdds && !f.isKnown { // a partial list would be believed
		return nil
	}
	names := []string{}
	if onlyAdds {
		names = append(names, f.written...)
	}
	for name, view := range all {
		if spec, _ := subscription.Parse(name); holdsPublishers(view.Known) && !spec.IsOverflow() {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	names = slices.Compact(names)
	if slices.Equal(names, f.written) && f.isKnown {
		return nil
	}
	if err := f.replace(names); err != nil {
		return err
	}
	f.written, f.isKnown = names, true
	return nil
}

func (f *File) replace(names []string) error {
	data, err := json.Marshal(content{version, names})
	if err != nil {
		return err
	}
	if err := files.MkdirPrivate(filepath.Dir(f.path)); err != nil {
		return err
	}
	return files.Replace(f.path, data, 0o600)
}
