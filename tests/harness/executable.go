package harness

// Executable runs another build of sluice, such as an earlier release.
func Executable(path string) Option { return func(s *starting) { s.binary = path } }
