package edges

// Package live finds these methods of a peer by type assertion.
var _ interface {
	Missed() bool
	Tells() bool
} = (*Edge)(nil)
