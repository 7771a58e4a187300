//go:build linux

package platforms

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"testing"
)

// quickBoot are kernel parameters that only save time. With norandmaps, QEMU can reuse the code that it has translated.
const quickBoot = "quiet mitigations=off cryptomgr.notests tsc=reliable no_timer_check norandmaps nowatchdog init_on_alloc=0 audit=0"

// createNetwork creates the interface to which QEMU connects the guest.
func createNetwork(t *testing.T) {
	host(t, `ip tuntap add tap0 mode tap
		ip address add 192.0.2.1/24 dev tap0
		ip link set tap0 up`)
}

// boot starts the guest. What it writes does not change the stored disk.
func boot(t *testing.T) {
	createNetwork(t)
	host(t, `ln -s "$WORK/guest" guest
		printf '%s\n' 'HostName 192.0.2.2' 'IdentityFile guest/key' 'BatchMode yes' 'LogLevel error' 'ConnectTimeout 60' \
			'KexAlgorithms curve25519-sha256' 'ControlMaster auto' 'ControlPath ssh.socket' 'ControlPersist yes' \
			'StrictHostKeyChecking no' 'UserKnownHostsFile /dev/null' 'ServerAliveInterval 10' 'ServerAliveCountMax 12' >ssh.conf
		TMPDIR=$PWD daemon qemu qemu-system-x86_64 -nodefaults -display none -accel tcg -cpu Westmere -m 3072 -serial file:console.log \
			-kernel guest/vmlinuz -append "root=/dev/nvme0n1 rootwait rw console=ttyS0 systemd.default_timeout_start_sec=300 $1" \
			-drive file=guest/disk.img,format=raw,if=none,id=disk,snapshot=on -device nvme,drive=disk,serial=1 \
			-netdev tap,id=net,ifname=tap0,script=no,downscript=no -device virtio-net-pci,netdev=net,romfile=
		eventually guest true
		guest date -s @$(date +%s)
		daemon journal guest journalctl --follow --lines all`, quickBoot)
}

// guest runs a script in the guest.
func guest(t *testing.T, script string) {
	t.Helper()
	host(t, `set +x; guest "$1"`, prelude+serviceFunctions+script)
}

// upload copies the one file that matches a pattern into the guest. It avoids SSH, because emulated encryption is slow.
func upload(t *testing.T, pattern, to string) {
	t.Helper()
	found, _ := filepath.Glob(pattern)
	if len(found) != 1 {
		t.Fatalf("%s matches %q", pattern, found)
	}
	data, err := os.ReadFile(found[0])
	must(t, err)
	l, err := net.Listen("tcp", "192.0.2.1:9000")
	must(t, err)
	defer func() { _ = l.Close() }()
	go func() {
		if conn, err := l.Accept(); err == nil {
			_, _ = conn.Write(data) // the guest checks the size
			_ = conn.Close()
		}
	}()
	guest(t, fmt.Sprintf(`cat </dev/tcp/192.0.2.1/9000 >%[1]s; chmod 700 %[1]s; test $(stat -c %%s %[1]s) = %d`, to, len(data)))
}
