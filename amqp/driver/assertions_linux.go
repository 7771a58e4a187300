//go:build !portable

package driver

import "syscall"

// A polled socket replaces a TCP connection, so it needs the methods that callers find on one by type assertion.
var _ interface {
	syscall.Conn
	CloseWrite() error
} = (*polled)(nil)
