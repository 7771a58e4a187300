package files

import "testing"

func TestIsVolume(t *testing.T) {
	const (
		root     = "600 500 0:50 / / rw,relatime master:1 - overlay overlay rw,lowerdir=/l,upperdir=/u\n"
		named    = "601 600 8:1 /var/lib/docker/volumes/jobs/_data /var/lib/sluice rw,relatime master:2 - ext4 /dev/sda1 rw\n"
		inMemory = "602 600 0:60 / /var/lib/sluice rw,nosuid - tmpfs tmpfs rw\n"
	)
	for name, c := range map[string]struct {
		mounts string
		want   bool
	}{
		"no mount":             {"", false},
		"named volume":         {named, true},
		"whole device":         {"603 600 8:16 / /var/lib/sluice rw - xfs /dev/sdb rw\n", true},
		"tmpfs":                {inMemory, false},
		"tmpfs over a volume":  {named + inMemory, false},
		"volume over a tmpfs":  {inMemory + named, true},
		"emptyDir":             {"604 600 8:1 /var/lib/kubelet/pods/1/volumes/kubernetes.io~empty-dir/a /var/lib/sluice rw - ext4 /dev/sda1 rw\n", false},
		"mount below it":       {"605 600 8:1 /mesh /var/lib/sluice/mesh rw - ext4 /dev/sda1 rw\n", false},
		"source with its name": {"606 600 8:1 /var/lib/sluice /data rw - ext4 /dev/sda1 rw\n", false},
	} {
		if got := isVolume(root+c.mounts, "/var/lib/sluice"); got != c.want {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}

func TestStateDirectory(t *testing.T) {
	t.Setenv("SLUICE_VOLUME", t.TempDir()) // not a mount point
	for variable, want := range map[string]string{"": "", "/var/lib/sluice:/var/lib/other": "/var/lib/sluice"} {
		t.Setenv("STATE_DIRECTORY", variable)
		if got := StateDirectory(); got != want {
			t.Errorf("with STATE_DIRECTORY=%s, got %q, want %q", variable, got, want)
		}
	}
}
