//go:build !unix

package enroll

// Warnings is empty where files have no Unix permissions.
func (d Dir) Warnings() []string { return nil }
