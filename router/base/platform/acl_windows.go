package platform

import (
	"fmt"
	"io/fs"
	"slices"
	"unsafe"

	"golang.org/x/sys/windows"
)

// privateSecurity returns a security descriptor that gives full access to this process's user, SYSTEM, the administrators
// and the service, and inherits nothing from the directory. inheritance has the flags of each entry, in SDDL.
func privateSecurity(inheritance string) (*windows.SECURITY_DESCRIPTOR, error) {
	user, err := windows.GetCurrentProcessToken().GetTokenUser()
	if err != nil {
		return nil, err
	}
	sddl := "D:P"
	for _, account := range []string{user.User.Sid.String(), "SY", "BA", serviceSID} {
		sddl += fmt.Sprintf("(A;%s;FA;;;%s)", inheritance, account)
	}
	return windows.SecurityDescriptorFromString(sddl)
}

func readSecurity(path string) (*windows.SECURITY_DESCRIPTOR, error) {
	return windows.GetNamedSecurityInfo(path, windows.SE_FILE_OBJECT, windows.DACL_SECURITY_INFORMATION)
}

func securityAttributes(security *windows.SECURITY_DESCRIPTOR) *windows.SecurityAttributes {
	return &windows.SecurityAttributes{Length: uint32(unsafe.Sizeof(windows.SecurityAttributes{})), SecurityDescriptor: security}
}

// allUsers are the groups that contain every user who is logged in.
var allUsers = []windows.WELL_KNOWN_SID_TYPE{windows.WinWorldSid, windows.WinAuthenticatedUserSid, windows.WinBuiltinUsersSid, windows.WinInteractiveSid}

// Perm returns 0600, plus the bits for others if the access control list of path lets all users read or write. A file
// whose list is missing or unreadable counts as open to all.
func Perm(path string, _ fs.FileInfo) fs.FileMode {
	const (
		read  = windows.GENERIC_ALL | windows.GENERIC_READ | windows.FILE_READ_DATA
		write = windows.GENERIC_ALL | windows.GENERIC_WRITE | windows.FILE_WRITE_DATA | windows.FILE_APPEND_DATA | windows.WRITE_DAC
	)
	security, err := readSecurity(path)
	if err != nil || security == nil {
		return 0o666
	}
	list, _, err := security.DACL()
	if err != nil || list == nil {
		return 0o666
	}
	mode := fs.FileMode(0o600)
	for i := range uint32(list.AceCount) {
		var entry *windows.ACCESS_ALLOWED_ACE
		if windows.GetAce(list, i, &entry) != nil {
			return 0o666
		}
		if entry.Header.AceType != windows.ACCESS_ALLOWED_ACE_TYPE || entry.Header.AceFlags&windows.INHERIT_ONLY_ACE != 0 {
			continue
		}
		if !slices.ContainsFunc(allUsers, (*windows.SID)(unsafe.Pointer(&entry.SidStart)).IsWellKnown) {
			continue
		}
		if entry.Mask&read != 0 {
			mode |= 0o004
		}
		if entry.Mask&write != 0 {
			mode |= 0o002
		}
	}
	return mode
}
