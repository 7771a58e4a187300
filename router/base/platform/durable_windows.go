package platform

import "golang.org/x/sys/windows"

// FlushDirectory does nothing, because Windows cannot flush a directory. NTFS makes the name of a file durable when the file is flushed.
func FlushDirectory(string) error { return nil }

// Space returns how many bytes this user may still write to the volume that has the directory, and the size of that volume.
func Space(dir string) (free, total int64, err error) {
	name, err := windows.UTF16PtrFromString(dir)
	if err != nil {
		return 0, 0, err
	}
	var available, size uint64
	err = windows.GetDiskFreeSpaceEx(name, &available, &size, nil)
	return int64(available), int64(size), err
}
