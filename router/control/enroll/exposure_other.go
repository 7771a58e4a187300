//go:build !unix

package enroll

// Warnings returns nil on systems whose files have no Unix permissions.
func (d Dir) Warnings() []string { return nil }
