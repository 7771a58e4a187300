//go:build unix

package platform

import "syscall"

// The error numbers of sockets.
const (
	ErrAccess           = syscall.EACCES
	ErrAddrInUse        = syscall.EADDRINUSE
	ErrAddrNotAvailable = syscall.EADDRNOTAVAIL
	ErrConnRefused      = syscall.ECONNREFUSED
	ErrConnReset        = syscall.ECONNRESET
	ErrHostUnreachable  = syscall.EHOSTUNREACH
)

// Remedies for error messages.
const (
	AccessRemedy = "give the process CAP_NET_BIND_SERVICE, or use port 1024 or a higher one" // for ErrAccess from a listener
	ReloadRemedy = "send the router SIGHUP"                                                  // reloads without a connection

	PrivateDirRemedy  = "set its mode to 0700"
	PrivateFileRemedy = "set the mode to 0600"
	StartRemedy       = `start it with "sluice run -c %s"` // a format for the path of a site's configuration
)
