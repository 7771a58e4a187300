package config

import (
	"net"
	"slices"
	"strings"
)

// Overrides is what the command line says besides the files. It has the last
// word.
type Overrides struct {
	Listen   []string // host:port, :port or port of AMQP listeners, in place of those of the files
	HTTP     string   // the same of the one HTTP listener; "none" for no HTTP
	ID       string   // router id
	LogLevel string   // enable attribute for all modules

	AllowInsecure bool // other machines may use the listeners of Listen and HTTP, which have no login
}

// replace reports whether the options take the place of a file's listener.
func (o Overrides) replace(l *Listener) bool {
	if l.HTTP {
		return o.HTTP != ""
	}
	return len(o.Listen) > 0
}

// override applies o. Its mistakes have the flag in place of a file.
func (b *builder) override(o Overrides) {
	if o.ID != "" {
		b.checkID(o.ID, b.config.Router.Mode, Position{File: "--id"})
		b.config.Router.ID, b.config.GeneratedID = o.ID, false
	}
	if o.LogLevel != "" {
		b.config.LogLevels = b.levels(o.LogLevel, Position{File: "--log-level"})
	}
	b.config.Listeners = slices.DeleteFunc(b.config.Listeners, func(l Listener) bool { return o.replace(&l) })
	for _, text := range o.Listen {
		b.listenOverride(text, Position{File: "--listen"}, false)
	}
	if o.HTTP != "" && o.HTTP != "none" {
		b.listenOverride(o.HTTP, Position{File: "--http"}, true)
	}
}

func (b *builder) listenOverride(text string, pos Position, http bool) {
	host, port, err := net.SplitHostPort(text)
	if err != nil && !strings.Contains(text, ":") {
		port, err = text, nil // a port alone
	}
	if err != nil || !validPort(port) {
		b.mistake(pos, "the address must be HOST:PORT, :PORT or PORT, but is %s", quoted(text))
		return
	}
	values := map[string]any{"host": host, "port": port, "http": http, "allowInsecure": b.overrides.AllowInsecure}
	attrs := valueOf(values, Position{}).attrs
	b.addListener(checkSection(section{name: "listener", pos: pos, attrs: attrs}, b.reporter))
}
