package config

import (
	"errors"
	"io/fs"
	"path/filepath"
	"slices"

	"sluice/router/control/auth"
	"sluice/router/control/files"
)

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
	b.cyrusMeant = e.given[attribute] != nil
	r := &b.config.Router
	dir := r.SASLConfigDir
	if dir == "" {
		dir = auth.CyrusDir
	}
	c, err := auth.LoadCyrus(filepath.Join(dir, r.SASLConfigName+".conf"))
	if !b.cyrusMeant && errors.Is(err, fs.ErrNotExist) {
		return
	}
	warn := func(format string, args ...any) {
		if b.cyrusMeant {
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
		c.Database = ""
	}
	if i := slices.IndexFunc(c.Mechanisms, auth.ReplacedByScram); i >= 0 {
		warn("%s in %s is not supported; the router offers SCRAM instead, with the same passwords", c.Mechanisms[i], c.Path)
	}
	for _, name := range c.Mechanisms {
		if advice := saslKnown[name]; advice != "" {
			warn("%s in %s is not supported; %s", name, c.Path, advice)
		}
	}
	b.cyrus = c
}
