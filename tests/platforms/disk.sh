#!/usr/bin/env bash
# Usage: disk.sh KERNEL DIR
#
# Builds the guest's disk in DIR: Debian 13 with systemd, containerd and an SSH server at 192.0.2.2.
# KERNEL is an unpacked cloud kernel, which has NVMe and ext4 built in and so boots without an initrd.
set -euo pipefail
kernel=$1
cd "$2"

packages=systemd-sysv,dbus,iproute2,kmod,procps,dropbear-bin,rpm,containerd,runc,containernetworking-plugins,iptables,conntrack
unshare --mount debootstrap --variant=minbase --include=$packages trixie root

cp "$kernel"/boot/vmlinuz-* vmlinuz
mkdir -p root/root/.ssh root/etc/dropbear root/usr/lib/modules
cp -a "$kernel"/lib/modules/* root/usr/lib/modules
depmod -b root "$(ls root/usr/lib/modules)"

ssh-keygen -q -t ed25519 -N '' -C guest -f key
cp key.pub root/root/.ssh/authorized_keys
echo guest >root/etc/hostname
echo '127.0.0.1 localhost guest' >root/etc/hosts
echo 'nameserver 192.0.2.1' >root/etc/resolv.conf

# Emulation is slow, so only what the tests need starts at boot.
units=root/etc/systemd/system
rm -f root/var/cache/apt/archives/*.deb $units/{timers,getty,multi-user}.target.wants/*
for unit in {serial-getty@ttyS0,getty-static,ldconfig,kmod-static-nodes,modprobe@{drm,fuse,configfs,efi_pstore}}.service \
	systemd-{logind,modules-load,binfmt,sysusers,journal-catalog-update,pstore}.service \
	{dev-hugepages,dev-mqueue,sys-kernel-{debug,tracing,config}}.mount; do
	ln -sf /dev/null "$units/$unit"
done
cat >$units/ssh.service <<'UNIT'
[Unit]
Before=network-online.target
[Service]
ExecStartPre=/bin/sh -c 'modprobe -a virtio_pci virtio_net; ip address add 192.0.2.2/24 dev eth0; ip link set eth0 up'
ExecStart=/usr/sbin/dropbear -F -R -s
UNIT
ln -s ../ssh.service $units/multi-user.target.wants/

mkfs.ext4 -q -d root disk.img 6G
rm -r --one-file-system root
