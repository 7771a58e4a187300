package stat

import (
	"time"

	"sluice/router/control/measure"
)

// Problems are what is wrong now, each a sentence with the next command.
var Problems = &View{
	Name: "problems", Also: []string{"problem"}, About: "what is wrong now, and what to do; exit status 1 if there is a problem",
	typ:   "problem",
	names: []string{"kind", "subject", "peers", "text"},
	columns: []Column{
		of(text, "kind", "kind"),
		of(moment, "since", "since"),
		of(text, "problem", "text"),
		of(text, "advice", "advice"),
		of(text, "command", "command"),
	},
	sentence: sentence,
	unknown:  "this router has no list of problems; use \"sluice stat links --stuck\" and \"sluice stat connectors\"",
	once: func(r *Record) string {
		if r.text("kind") == string(measure.LostRouter) { // all others miss it
			return r.text("subject")
		}
		if kind := measure.ProblemKind(r.text("kind")); kind == measure.NoTopicSupport || kind == measure.WrongDistribution { // several routers may say the same
			return r.text("text")
		}
		return ""
	},
}

// sentence says what is wrong, since when, and what to do next.
func sentence(r *Record, o *Options) string {
	text := r.text("text")
	if since, ok := r.number("since"); ok && r.text("kind") != string(measure.CertificateEnds) {
		text = "Since " + clock(time.Unix(int64(since), 0), time.Now()) + ", " + text
	}
	return text + ". " + r.text("advice") + ": " + r.text("command") + o.Connect
}

// clock is a time as people say it: with the date only if that is another one.
func clock(t, now time.Time) string {
	if now.Sub(t) < 12*time.Hour || t.Format(time.DateOnly) == now.Format(time.DateOnly) {
		return t.Format("15:04")
	}
	return t.Format("2 January 15:04")
}
