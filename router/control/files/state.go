package files

import (
	"os"
	"strings"
)

// StateDirectory returns the directory that the deployment provides for files that outlast the process, or "" if there is none.
// systemd and the Helm chart name it in STATE_DIRECTORY. The container image names a candidate in SLUICE_VOLUME, which counts
// only if a volume is mounted there, because the container's own files are deleted with it.
func StateDirectory() string {
	if dir, _, _ := strings.Cut(os.Getenv("STATE_DIRECTORY"), ":"); dir != "" {
		return dir
	}
	dir := os.Getenv("SLUICE_VOLUME")
	if dir == "" {
		return ""
	}
	mounts, err := os.ReadFile("/proc/self/mountinfo")
	if err != nil || !isVolume(string(mounts), dir) {
		return ""
	}
	return dir
}

// isVolume reports whether dir is a mount point in a table with the format of /proc/self/mountinfo. It excludes the mounts that are
// known to be temporary: those in memory, and the emptyDir volumes of Kubernetes.
func isVolume(mounts, dir string) bool {
	found := false
	for line := range strings.Lines(mounts) { // a later mount hides an earlier one
		mount, fileSystem, _ := strings.Cut(line, " - ")
		fields := strings.Fields(mount)
		if len(fields) < 5 || fields[4] != dir {
			continue
		}
		source := fields[3]
		kind, _, _ := strings.Cut(fileSystem, " ")
		found = kind != "tmpfs" && kind != "ramfs" && !strings.Contains(source, "/kubernetes.io~empty-dir/")
	}
	return found
}
