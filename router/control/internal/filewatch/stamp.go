package filewatch

// A Stamp is the metadata of some files at one moment.
type Stamp struct {
	paths []string
	files snapshot
}

// NewStamp records the paths as they are now.
func NewStamp(paths ...string) Stamp { return Stamp{paths, stat(paths)} }

// Current reports whether none of the files has changed since.
func (s Stamp) Current() bool { return s.files.equal(stat(s.paths)) }
