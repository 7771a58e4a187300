package meshconfig

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/rs/zerolog"

	"sluice/router/control/config"
	"sluice/router/control/enroll"
	"sluice/router/control/live"
	"sluice/router/control/logging"
	"sluice/router/control/store"
	"sluice/router/forward/reattach"
)

// A Router holds the parts of a router that a mesh configuration (an enroll.Document) affects. It implements
// enroll.Configurable.
type Router struct {
	Store    *store.Store
	State    *live.State
	Managed  Managed
	Reattach *reattach.Manager
	Log      zerolog.Logger
}

// Managed provides the facts about the running configuration that "sluice check --diff" gets from management.
type Managed interface {
	Configs() (file, running *config.Config)
	Changes() []string
	SectionDigests() map[string]string
	LoginsJSON() ([]byte, error)
}

// Complete returns c merged with the mesh configuration that it must run with. The argument last is the configuration in
// force, or nil at start-up. A reload does not go back to an older version of the mesh configuration, even if c was read
// before the version in force arrived.
func Complete(c, last *config.Config) (*config.Config, error) {
	var problems config.Problems
	inForce := last != nil && last.Mesh != nil && last.MeshDir() == c.MeshDir()
	switch {
	case inForce && (c.Mesh == nil || c.Mesh.Version <= last.Mesh.Version):
		c, problems = c.WithMesh(last.Mesh)
	case c.Mesh == nil:
		c, problems = c.WithStoredMesh()
	}
	return c, problems.Err()
}

// merge returns the configuration that was last loaded, with the document d as its mesh configuration.
func merge(last *config.Config, dir enroll.Dir, d *enroll.Document) (*config.Config, error) {
	if last.MeshDir() != string(dir) {
		return nil, fmt.Errorf("a router takes the configuration of one mesh only, that of the first sslProfile with a meshDir in its files, and that is not %s", dir)
	}
	m, err := config.DecodeMesh(d)
	if err != nil {
		return nil, err
	}
	next, problems := last.WithMesh(m)
	return next, problems.Err()
}

// ApplyDocument implements enroll.Configurable. A site that cannot use a version keeps routing with its earlier one, but must
// not keep admitting the clients that the new version shuts out.
func (r *Router) ApplyDocument(dir enroll.Dir, d *enroll.Document) error {
	refusal := r.load(d, "mesh configuration applied: ", func(last *config.Config) (*config.Config, error) {
		if m := last.Mesh; m != nil && last.MeshDir() == string(dir) {
			if max(m.Version, m.AccessVersion) > d.Version || (m.Version == d.Version && bytes.Equal(m.Verifiers, d.Verifiers)) {
				return nil, nil
			}
		}
		return merge(last, dir, d)
	})
	if refusal == nil || errors.Is(refusal, context.Canceled) {
		return refusal
	}
	err := r.load(d, "policy and users of the mesh configuration applied: ", func(last *config.Config) (*config.Config, error) {
		m := last.Mesh
		if last.MeshDir() != string(dir) || (m != nil && m.AccessVersion == d.Version && bytes.Equal(m.Verifiers, d.Verifiers)) {
			return nil, nil
		}
		newer, err := config.DecodeMesh(d)
		if err != nil {
			return nil, err
		}
		next, problems := last.WithMesh(m.WithAccessOf(newer))
		return next, problems.Err()
	})
	switch {
	case errors.Is(err, context.Canceled):
		return err
	case err != nil:
		return fmt.Errorf("%w; %w", refusal, enroll.ErrOldAccess)
	}
	return refusal
}

// load puts the result of next in force, unless that is nil, and logs the changes after a heading.
func (r *Router) load(d *enroll.Document, heading string, next func(last *config.Config) (*config.Config, error)) error {
	var known config.Problems
	tx, err := r.Store.LoadNext(func(last *config.Config) (*config.Config, error) {
		known = last.Warnings
		return next(last)
	})
	if errors.Is(err, store.ErrClosed) {
		return fmt.Errorf("%w: %w", err, context.Canceled)
	}
	if changes := tx.Summary(); err == nil && len(changes) > 0 {
		logging.Notice(&r.Log).Int64("version", d.Version).Msg(heading + strings.Join(changes, "; "))
		r.logNewWarnings(tx.File.Warnings, known)
		if r.State.Agent != nil {
			r.State.Agent.RetryDenied()
		}
	}
	return err
}

// logNewWarnings logs the warnings about the site's own files that a new document has caused, which are the ones not in
// known.
func (r *Router) logNewWarnings(warnings, known config.Problems) {
	logged := make(map[string]bool, len(known))
	for _, p := range known {
		logged[p.String()] = true
	}
	for _, p := range warnings {
		if !logged[p.String()] {
			r.Log.Warn().Msg(p.Pos.String() + ": " + p.Message())
		}
	}
}

// StaleAddresses implements enroll.Configurable.
func (r *Router) StaleAddresses() []string {
	names, _ := r.Reattach.Pending() // Pending fails only at shutdown
	return names
}
