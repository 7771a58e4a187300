package logging

import "io"

// journalPrefixes give a line its priority in systemd's journal, which removes them; see sd-daemon(3).
var journalPrefixes = [numLevels]string{
	Trace: "<7>", Debug: "<7>", Info: "<6>", NoticeLevel: "<5>", Warning: "<4>", Error: "<3>", CriticalLevel: "<2>",
}

// takesPrefixes reports whether w is connected to systemd's journal, or reads the journal's prefixes itself, as the output of
// a Windows service does.
func takesPrefixes(w io.Writer) bool {
	_, reads := w.(interface{ ReadsJournalPrefixes() })
	return reads || isJournal(w)
}

// JournalPrefix returns the prefix for a line of this level if w is connected to systemd's journal or has a method
// ReadsJournalPrefixes, and otherwise "".
func JournalPrefix(w io.Writer, level Level) string {
	if !takesPrefixes(w) {
		return ""
	}
	return journalPrefixes[level]
}
