package platform

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"

	"golang.org/x/sys/windows"
)

// CheckFolder returns an error if another user owns dir or a folder above it. Every user can create folders in places such
// as C:\ProgramData, and so prepare one that an administrator will use later. Folders that do not exist are skipped.
func CheckFolder(dir string) error {
	user, err := windows.GetCurrentProcessToken().GetTokenUser()
	if err != nil {
		return err
	}
	if dir, err = filepath.Abs(dir); err != nil {
		return err
	}
	var folders []ownedFolder
	for previous := ""; dir != previous; previous, dir = dir, filepath.Dir(dir) {
		owner, err := readOwner(dir)
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err != nil {
			return fmt.Errorf("cannot read the owner of the folder %s: %w", dir, err)
		}
		folders = append(folders, ownedFolder{dir, owner})
	}
	return checkFolderOwners(folders, user.User.Sid.String(), accountName)
}

// readOwner returns the SID of a folder's owner, or "" if it has none. For a junction or symbolic link, that is the owner of
// the link, who can point it elsewhere.
func readOwner(dir string) (string, error) {
	name, err := windows.UTF16PtrFromString(dir)
	if err != nil {
		return "", err
	}
	const (
		share = windows.FILE_SHARE_READ | windows.FILE_SHARE_WRITE | windows.FILE_SHARE_DELETE
		flags = windows.FILE_FLAG_BACKUP_SEMANTICS | windows.FILE_FLAG_OPEN_REPARSE_POINT
	)
	handle, err := windows.CreateFile(name, windows.READ_CONTROL, share, nil, windows.OPEN_EXISTING, flags, 0)
	if err != nil {
		return "", err
	}
	defer func() { _ = windows.CloseHandle(handle) }() // nothing is written through it
	security, err := windows.GetSecurityInfo(handle, windows.SE_FILE_OBJECT, windows.OWNER_SECURITY_INFORMATION)
	if err != nil || security == nil {
		return "", err
	}
	owner, _, err := security.Owner()
	if err != nil || owner == nil {
		return "", err
	}
	return owner.String(), nil
}

// accountName returns the name of an account, or its SID if Windows does not know it.
func accountName(sid string) string {
	parsed, err := windows.StringToSid(sid)
	if err != nil {
		return sid
	}
	account, domain, _, err := parsed.LookupAccount("")
	if err != nil {
		return sid
	}
	return filepath.Join(domain, account)
}
