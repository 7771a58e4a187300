package config

import (
	"cmp"
	"errors"
	"io/fs"
	"path/filepath"
	"slices"

	"sluice/router/control/auth"
	"sluice/router/control/files"
)

// CyrusFile is what a load has found of the configuration of Cyrus SASL.
type CyrusFile struct {
	Path       string
	Settings   *auth.Cyrus // nil without a readable file
	Named      bool        // by the router section, rather than the system having it
	Unreadable string      // the sasldb, which Settings then lacks
}

// of returns the settings that apply to a listener, or nil.
func (f *CyrusFile) of(l *Listener) *auth.Cyrus {
	if f != nil && l.SASLUsersFile == "" && l.SASLPlugin == "" && (f.Named || l.AuthenticatePeer) {
		return f.Settings
	}
	return nil
}

// UpdateCyrus gives a listener that was made earlier the Cyrus SASL settings that were read with c,
// and reports whether they differ. A file or sasldb that it uses stays in use even if it is unreadable now.
func (c *Config) UpdateCyrus(l *Listener) (changed bool) {
	if c.Cyrus == nil || c.Cyrus.Settings == nil && l.Cyrus != nil && l.Cyrus.Path == c.Cyrus.Path {
		return false
	}
	old, now := cmp.Or(l.Cyrus, new(auth.Cyrus)), cmp.Or(c.Cyrus.of(l), new(auth.Cyrus))
	if now.Path != "" && old.Database != "" && old.Database == c.Cyrus.Unreadable {
		now = &auth.Cyrus{Path: now.Path, Database: old.Database, Mechanisms: now.Mechanisms}
	}
	if changed = old.Database != now.Database || !slices.Equal(old.Mechanisms, now.Mechanisms); changed {
		l.Cyrus = now
	}
	return changed
}

// readCyrus reads the configuration of Cyrus SASL, which says where the users of listeners
// without a saslUsersFile are. Without saslConfigDir and saslConfigName it is that of the
// system, and then need not be there.
func (b *builder) readCyrus(e *entity) {
	if b.elsewhere {
		return
	}
	attribute := "saslConfigDir"
	if e.given[attribute] == nil {
		attribute = "saslConfigName"
	}
	f := &CyrusFile{Named: e.given[attribute] != nil}
	b.config.Cyrus = f
	r := &b.config.Router
	dir := r.SASLConfigDir
	if dir == "" {
		dir = auth.CyrusDir
	}
	f.Path = filepath.Join(dir, r.SASLConfigName+".conf")
	c, err := auth.LoadCyrus(f.Path)
	if !f.Named && errors.Is(err, fs.ErrNotExist) {
		return
	}
	warn := func(format string, args ...any) {
		if f.Named {
			b.differs(e.posOf(attribute), attribute+": "+format, args...)
		}
	}
	if err != nil {
		warn("the users of Cyrus SASL cannot log in, because %s", files.Reason(err))
		return
	}
	for _, warning := range c.Warnings {
		warn("%s", warning)
	}
	if c.Elsewhere != "" {
		warn("%s in %s is not supported, so its users cannot log in; create them with \"sluice users add\" and set saslUsersFile in the listener, or use client certificates",
			c.Elsewhere, c.Path)
	} else if _, err := auth.LoadSASLDB(c.Database); err != nil {
		warn("the users of Cyrus SASL cannot log in, because %s", files.Reason(err))
		f.Unreadable, c.Database = c.Database, ""
	}
	if i := slices.IndexFunc(c.Mechanisms, auth.ReplacedByScram); i >= 0 {
		warn("%s in %s is not supported; the router offers SCRAM instead, with the same passwords", c.Mechanisms[i], c.Path)
	}
	for _, name := range c.Mechanisms {
		if advice := saslKnown[name]; advice != "" {
			warn("%s in %s is not supported; %s", name, c.Path, advice)
		}
	}
	f.Settings = c
}
