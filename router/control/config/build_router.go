package config

import (
	"net/url"
	"path/filepath"
	"strings"
	"unicode"
	"unicode/utf8"

	"sluice/router/control/logging"
)

// maxIDLength is the longest router id, in bytes: peers reserve no more.
const maxIDLength = 127

func (b *builder) addRouter(e *entity) {
	b.router = e
	r := decode(e, Router{Pos: e.pos})
	if u, err := url.Parse(r.TraceCollector.Reveal()); r.TraceCollector != "" && (err != nil || u.Host == "" || u.Scheme != "http" && u.Scheme != "https") {
		b.mistake(e.posOf("traceCollector"), "traceCollector must be a URL such as http://127.0.0.1:4318, with percent-encoding for special characters in a password")
	}
	if err := logging.CheckTimeFormat(r.TimestampFormat); err != nil {
		b.mistake(e.posOf("timestampFormat"), "timestampFormat %s is not a format for strftime: %v", quoted(r.TimestampFormat), err)
	}
	b.checkID(r.ID, r.Mode, e.posOf("id"))
	if r.ID == "" {
		r.ID = b.defaultID
	}
	if r.ID == "" {
		r.ID = map[Mode]string{Standalone: "Standalone_", Interior: "Interior_", EdgeMode: "Edge_"}[r.Mode] + randomSuffix()
		b.config.GeneratedID = true
	}
	if r.SpoolDirectory != "" && !filepath.IsAbs(r.SpoolDirectory) { // or a start in another working directory would miss the jobs
		r.SpoolDirectory = filepath.Join(filepath.Dir(e.posOf("spoolDirectory").File), r.SpoolDirectory)
	}
	b.config.Router = r
	b.readCyrus(e)
}

// checkID reports what is wrong with a router id. It is a part of the addresses that the router makes for replies, and of
// those of other routers.
func (b *builder) checkID(id string, mode Mode, pos Position) {
	if len(id) > maxIDLength {
		b.mistake(pos, "router id %s exceeds the maximum allowed length (%d characters)", quoted(id), maxIDLength)
		return
	}
	for _, c := range id {
		if !validIDRune(c) {
			b.mistake(pos, "the router id must not have spaces or control characters, but is %s", quoted(id))
			return
		}
	}
	const noReplies = "clients cannot get replies through this router, because its id %s; use another id"
	switch slash := strings.Contains(id, "/"); {
	case slash && mode == Interior:
		b.mistake(pos, "the router id must not have a slash, but is %s", quoted(id))
	case slash:
		b.warn(pos, noReplies, quoted(id)+" has a slash")
	case id == "all" && mode == Interior:
		b.mistake(pos, "the router id must not be \"all\", because that means all routers; use another id")
	case id == "all" && mode == Standalone:
		b.warn(pos, noReplies, "\"all\" means all routers")
	}
}

// validIDRune reports whether c may be part of a router id: it is in neither of
// the Unicode categories C (control and the like) and Z (separators).
func validIDRune(c rune) bool {
	return c != utf8.RuneError && !unicode.In(c, unicode.C, unicode.Z)
}
