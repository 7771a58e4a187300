package platform

import "golang.org/x/sys/windows"

// The error numbers of sockets. The constants of package syscall, such as ECONNREFUSED, never occur on Windows.
const (
	ErrAccess           = windows.WSAEACCES
	ErrAddrInUse        = windows.WSAEADDRINUSE
	ErrAddrNotAvailable = windows.WSAEADDRNOTAVAIL
	ErrConnRefused      = windows.WSAECONNREFUSED
	ErrConnReset        = windows.WSAECONNRESET
	ErrHostUnreachable  = windows.WSAEHOSTUNREACH
)

// Remedies for error messages.
const (
	AccessRemedy = "Windows or another program has reserved the port, so use another one" // for ErrAccess from a listener
	ReloadRemedy = `run "sc.exe control sluice paramchange" there`                        // reloads without a connection

	PrivateDirRemedy  = `restrict access with icacls, as "sluice guide windows" shows`
	PrivateFileRemedy = PrivateDirRemedy
	StartRemedy       = `start it with "net start sluice", or without a service with: sluice run -c %s` // a format for the path of a site's configuration
)
