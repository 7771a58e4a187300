package enroll

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"sluice/router/base/platform"
	"sluice/router/control/files"
)

// Warnings says what is wrong with the permissions of d, if it exists, with a remedy for each.
func (d Dir) Warnings() (warnings []string) {
	info, err := os.Stat(string(d))
	if err != nil || !info.IsDir() {
		return nil // the code that uses the directory reports this
	}
	const othersRead, othersWrite = 0o004, 0o002
	if err := platform.Writable(string(d)); errors.Is(err, fs.ErrPermission) || errors.Is(err, syscall.EROFS) {
		warnings = append(warnings, fmt.Sprintf("%s is read-only for this user, so certificates cannot be renewed, and revocations and "+
			"the mesh's configuration are forgotten at a restart; make it writable, or copy it to a persistent volume", d))
	}
	if files.Perm(string(d), info)&othersWrite != 0 {
		warnings = append(warnings, fmt.Sprintf("every user of this machine can put files into %s; %s", d, platform.PrivateDirRemedy))
	}
	var readable, writable []string
	entries, _ := os.ReadDir(string(d))
	for _, e := range entries {
		path := d.Path(e.Name())
		file, err := os.Stat(path) // a mounted secret is a symbolic link
		switch {
		case err != nil || !file.Mode().IsRegular():
		case files.Perm(path, file)&othersWrite != 0 && slices.Contains(siteFiles, e.Name()):
			writable = append(writable, e.Name())
		case files.Perm(path, file)&othersRead != 0 && isSecret(e.Name()):
			readable = append(readable, e.Name())
		}
	}
	if writable != nil {
		warnings = append(warnings, fmt.Sprintf("every user of this machine can change %s in %s; %s", strings.Join(writable, ", "), d, platform.PrivateFileRemedy))
	}
	if readable != nil {
		warnings = append(warnings, fmt.Sprintf("%s in %s can be read by others; %s", strings.Join(readable, ", "), d, platform.PrivateFileRemedy))
	}
	return warnings
}

// isSecret reports whether a file of a Dir has keys, passwords or verifiers.
func isSecret(name string) bool {
	switch filepath.Ext(name) {
	case ".key", ".p12":
		return true
	case ".pem", ".conf":
		return false
	}
	return slices.Contains(siteFiles, name)
}
