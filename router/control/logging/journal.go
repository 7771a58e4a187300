package logging

import "io"

// journalPrefixes give a line its priority in systemd's journal, which removes them; see sd-daemon(3).
var journalPrefixes = [numLevels]string{
	Trace: "<7>", Debug: "<7>", Info: "<6>", NoticeLevel: "<5>", Warning: "<4>", Error: "<3>", CriticalLevel: "<2>",
}

// JournalPrefix returns the prefix for a line of this level if w is connected to systemd's journal, and otherwise "".
func JournalPrefix(w io.Writer, level Level) string {
	if !isJournal(w) {
		return ""
	}
	return journalPrefixes[level]
}
