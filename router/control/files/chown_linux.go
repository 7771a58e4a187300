package files

import (
	"syscall"
	"unsafe"
)

// mayCallChown reports whether it is safe to try chown. The systemd unit's seccomp filter kills the
// process for that call, even where it would succeed. A filter cannot be inspected, but one that comes
// with CAP_CHOWN, as in a container, allows the call, and the unit never grants that capability.
func mayCallChown() bool {
	mode, _, errno := syscall.RawSyscall(syscall.SYS_PRCTL, syscall.PR_GET_SECCOMP, 0, 0)
	unfiltered := (errno == 0 && mode == 0) || errno == syscall.EINVAL // a kernel without seccomp
	return unfiltered || hasCapChown()
}

func hasCapChown() bool {
	const version3, capChown = 0x20080522, 1 << 0
	header := struct{ version, pid uint32 }{version: version3}
	var sets [2]struct{ effective, permitted, inheritable uint32 }
	_, _, errno := syscall.RawSyscall(syscall.SYS_CAPGET, uintptr(unsafe.Pointer(&header)), uintptr(unsafe.Pointer(&sets)), 0)
	return errno == 0 && sets[0].effective&capChown != 0
}
