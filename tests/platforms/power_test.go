//go:build linux

package platforms

import (
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// powerInit replaces systemd, which takes several times as long to boot.
const powerInit = `#!/bin/sh -e
mount -t proc proc /proc
modprobe -a virtio_pci virtio_net
ip address add 192.0.2.2/24 dev eth0
ip link set eth0 up
exec /sluice run -c /sluice.yaml --crash-dir none
`

const powerConfiguration = `router: {id: site, spoolDirectory: /spool}
listener: [{host: 192.0.2.2, port: 5672, allowInsecure: true}]
` + storedQueues

// Killing QEMU loses the guest's page cache, and with it every write to ext4 that the router has not flushed. Writes that have
// reached the virtual disk survive; the simulated disk of package spooltest also tears and reorders those.
func TestPowerCuts(t *testing.T) {
	const cuts = 20
	t.Parallel()
	if !isolated(t, buildDisk) {
		return
	}
	createNetwork(t)
	must(t, os.WriteFile("init", []byte(powerInit), 0o700))
	must(t, os.WriteFile("sluice.yaml", []byte(powerConfiguration), 0o600))
	host(t, `cp "$SLUICE_BIN" sluice
		cp --sparse=always "$WORK/guest/disk.img" disk.img
		for file in init sluice sluice.yaml; do debugfs -w -R "write $file $file" disk.img; done`)

	jobs := newLedger("192.0.2.2:5672")
	for i := range cuts {
		// The early cuts fall near the creation and recovery of files, and the others into steady traffic.
		after := 1 + rand.IntN([]int{30, 1500, 1500}[i%3])
		jobs.killUnderTraffic(t, after, powerOn(t, i))
	}
	powerOff := powerOn(t, cuts)
	jobs.audit(t)
	powerOff()
	for i := range cuts + 1 {
		if log := read(consoleLog(i)); strings.Contains(log, "damaged") || strings.Contains(log, "(error)") {
			t.Errorf("%s:\n%s", consoleLog(i), log)
		}
	}
}

func consoleLog(boot int) string { return fmt.Sprintf("console-%02d.log", boot) }

// powerOn boots a guest that runs only the router, and returns when the router is ready.
func powerOn(t *testing.T, boot int) (powerOff func()) {
	t.Helper()
	qemu := start(t, "qemu.log", exec.Command("qemu-system-x86_64",
		"-nodefaults", "-display", "none", "-accel", "tcg", "-cpu", "Westmere", "-m", "512", "-serial", "file:"+consoleLog(boot),
		"-kernel", filepath.Join(work, "guest/vmlinuz"), "-append", "root=/dev/nvme0n1 rootwait rw console=ttyS0 init=/init "+quickBoot,
		"-drive", "file=disk.img,format=raw,if=none,id=disk", "-device", "nvme,drive=disk,serial=1",
		"-netdev", "tap,id=net,ifname=tap0,script=no,downscript=no", "-device", "virtio-net-pci,netdev=net,romfile="))
	awaitText(t, consoleLog(boot), "router ready")
	return func() {
		must(t, qemu.Process.Kill())
		_ = qemu.Wait() // it reports the signal
	}
}
