package files

import (
	"errors"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"unsafe"
)

// killOnChown does to the calling thread what the systemd unit's filter does: fchown ends the process.
func killOnChown() error {
	const setNoNewPrivs, modeFilter, killProcess, allow = 38, 2, 0x80000000, 0x7fff0000
	filter := []syscall.SockFilter{
		{Code: syscall.BPF_LD | syscall.BPF_W | syscall.BPF_ABS},
		{Code: syscall.BPF_JMP | syscall.BPF_JEQ | syscall.BPF_K, K: syscall.SYS_FCHOWN, Jf: 1},
		{Code: syscall.BPF_RET | syscall.BPF_K, K: killProcess},
		{Code: syscall.BPF_RET | syscall.BPF_K, K: allow},
	}
	program := syscall.SockFprog{Len: uint16(len(filter)), Filter: &filter[0]}
	_, _, errno := syscall.RawSyscall6(syscall.SYS_PRCTL, setNoNewPrivs, 1, 0, 0, 0, 0)
	if errno == 0 {
		_, _, errno = syscall.RawSyscall(syscall.SYS_PRCTL, syscall.PR_SET_SECCOMP, modeFilter, uintptr(unsafe.Pointer(&program)))
	}
	if errno != 0 {
		return errno
	}
	return nil
}

func TestReplace_Owner(t *testing.T) {
	const nobody, other = 65534, 61234
	if os.Geteuid() != 0 || !hasCapChown() {
		t.Skip("only root can make files of other users")
	}
	type attributes struct {
		uid, gid uint32
		mode     os.FileMode
	}
	gid := uint32(os.Getegid())
	for name, c := range map[string]struct {
		unprivileged, filtered bool
		was, want              attributes
	}{
		"root":              {false, false, attributes{other, other, 0o640}, attributes{other, other, 0o640}},
		"user":              {true, false, attributes{0, gid, 0o640}, attributes{nobody, gid, 0o640}},
		"user, other group": {true, false, attributes{other, other, 0o664}, attributes{nobody, gid, 0o644}},
		"unit":              {true, true, attributes{0, gid, 0o040}, attributes{nobody, gid, 0o440}},
		"unit, other group": {true, true, attributes{nobody, other, 0o640}, attributes{nobody, gid, 0o600}},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			path := filepath.Join(dir, "crl.pem")
			if err := errors.Join(os.Chmod(filepath.Dir(dir), 0o755), os.Chmod(dir, 0o777), os.WriteFile(path, nil, 0),
				os.Chmod(path, c.was.mode), os.Chown(path, int(c.was.uid), int(c.was.gid))); err != nil {
				t.Skip("this system does not let the test give a file away: ", err)
			}
			var filterErr, err error
			replace := func() {
				if c.filtered {
					filterErr = killOnChown()
				}
				err = Replace(path, []byte("new"), 0o600)
			}
			if c.unprivileged {
				asNobody(t, replace)
			} else {
				replace()
			}
			if filterErr != nil {
				t.Skip("this system has no seccomp: ", filterErr)
			}
			info, statErr := os.Stat(path)
			if err := errors.Join(err, statErr); err != nil {
				t.Fatal(err)
			}
			s := info.Sys().(*syscall.Stat_t)
			if got := (attributes{s.Uid, s.Gid, info.Mode()}); got != c.want || info.Size() != 3 {
				t.Errorf("got %+v with %d bytes, want %+v", got, info.Size(), c.want)
			}
		})
	}
}
