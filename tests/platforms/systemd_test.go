//go:build linux

package platforms

import (
	"path/filepath"
	"testing"
)

// serviceFunctions are for scripts in the guest. "logged" searches the journal since the router's last start.
const serviceFunctions = `
conf=/etc/sluice/sluice.conf
property() { systemctl show -P "$1" sluice; }
logged() { journalctl -q -o cat _SYSTEMD_INVOCATION_ID="$(property InvocationID)" "${@:2}" | grep -E "$1"; }
add() { printf '%s\n' "$1 {" "${@:2}" '}' >>$conf; }
override() {
	printf '%s\n' '[Service]' "$@" | install -D -m 644 /dev/stdin /run/systemd/system/sluice.service.d/test.conf
	systemctl daemon-reload
	systemctl restart sluice
}
connect() { add connector "name: $1" "host: $1.test" 'port: 5800' 'role: route-container'; }
connected() { logged "Connection Opened.*$1.test"; }
`

func TestSystemd(t *testing.T) {
	t.Parallel()
	if !isolated(t, buildForGuest, "coredns") {
		return
	}
	step(t, "boot", func(t *testing.T) {
		boot(t)
		for _, format := range []string{".deb", ".rpm"} {
			upload(t, filepath.Join(work, "dist", "*"+format), "new"+format)
			upload(t, filepath.Join(work, oldVersion, "*"+format), "old"+format)
		}
	})
	step(t, "install", func(t *testing.T) {
		guest(t, `dpkg -i new.deb
			test "$(property StatusText)" = Ready
			sluice manage query --type listener | grep '"idleTimeoutSeconds": 60'
			messages
			ss -Hltnp | grep sluice >ports
			fails grep -v 127.0.0.1: ports
			logged '^ROUTER .notice. router ready' PRIORITY=5
			fails logged . -p warning
			systemd-analyze verify --man=no sluice.service sluice-names.service 2>&1 | fails grep sluice`)
	})
	step(t, "stored jobs", testStoredJobsOfTheService)
	step(t, "reload", testReload)
	step(t, "names", testNames)
	step(t, "sandbox", testSandbox)
	step(t, "joining site", testJoiningSite)
	step(t, "wrong clock", testWrongClock)
	step(t, "reboot", func(t *testing.T) {
		host(t, `former=$(guest cat /proc/sys/kernel/random/boot_id)
			guest systemctl reboot || true
			ssh -F ssh.conf -O exit guest || true
			eventually guest grep -v "$former" /proc/sys/kernel/random/boot_id
			daemon journal guest journalctl --follow --boot --lines all`)
		guest(t, `eventually messages --receive-url amqp://192.0.2.1:5673`)
	})
	step(t, "removal", testRemoval)
	step(t, "upgrade", testUpgrade)
	step(t, "existing configuration", testExistingConfiguration)
	step(t, "refused deb", func(t *testing.T) { testRefusedUpgrade(t, "deb") })
	step(t, "refused rpm", func(t *testing.T) { testRefusedUpgrade(t, "rpm") })
	step(t, "rpm", testRPM)
}

// The package's configuration has no spoolDirectory. Each end of the router leaves 100 more jobs, for which no worker is there yet.
func testStoredJobsOfTheService(t *testing.T) {
	guest(t, `store() { seq $1 $2 | sluice send jobs --file - --lines --timeout 90s; }
		fails grep spoolDirectory $conf
		fails test -e /var/lib/sluice/sluice.spool
		cp $conf unchanged.conf
		add address 'prefix: jobs' 'workQueue: yes' 'acceptWhen: stored'
		systemctl reload sluice
		store 1 100
		test "$(stat -c %a /var/lib/sluice/sluice.spool)" = 700

		systemctl restart sluice
		eventually logged 'stored jobs found.*jobs=100'
		fails logged spoolDirectory
		store 101 200

		systemctl kill -s KILL sluice
		eventually logged 'stored jobs found.*jobs=200'
		eventually systemctl is-active sluice
		sluice receive jobs --count 200 --timeout 90s >received
		seq 200 | cmp - received
		eventually fails compgen -G '/var/lib/sluice/sluice.spool/*.jobs'

		cp unchanged.conf $conf
		systemctl restart sluice`)
}

func testReload(t *testing.T) {
	host(t, `certificate tls 192.0.2.2
		echo secret | sluice users add users alice
		tar --mode=600 -c tls.key tls.pem users | guest tar -C /etc/sluice -xm`)
	guest(t, `add sslProfile 'name: tls' 'certFile: /etc/sluice/tls.pem' 'privateKeyFile: /etc/sluice/tls.key'
		add listener 'host: 192.0.2.2' 'port: 443' 'sslProfile: tls' 'authenticatePeer: yes' 'saslUsersFile: /etc/sluice/users'
		pid=$(property MainPID)
		systemctl reload sluice
		eventually logged 'configuration reloaded'
		cp $conf good.conf

		add listener 'port: many'
		fails systemctl reload sluice
		eventually logged 'sluice.conf:.*many' -p err
		cp good.conf $conf

		# Only the router finds that a port is in use.
		add listener 'host: 127.0.0.1' 'port: 22'
		fails systemctl reload sluice
		fails sluice reload
		eventually logged 'not reloaded' -p err
		property StatusText | grep 'reload failed'
		cp good.conf $conf
		sluice reload
		test "$(property MainPID)" = "$pid"`)
	host(t, `messages --url amqps://alice:secret@192.0.2.2:443 --cacert tls.pem`)
}

// DHCP clients, editors and configuration tools replace the files by renaming new ones over them.
func testNames(t *testing.T) {
	host(t, `ip address add 192.0.2.3/24 dev tap0
		printf '. {\n bind %s\n hosts /dev/null {\n 192.0.2.1 %s\n }\n}\n' 192.0.2.1 renamed.test >first.dns
		sed 's/bind .*/bind 192.0.2.3/; s/renamed/linked/' first.dns >second.dns
		for server in first second; do daemon $server coredns -conf $server.dns; done
		daemon broker sluice run --id broker --listen 192.0.2.1:5800 --http none --allow-insecure`)
	guest(t, `systemctl stop sluice
		rm -r /etc/resolv.conf /run/sluice-names # as at a boot without a lease
		for name in renamed hosts linked; do connect $name; done
		systemctl start sluice
		pid=$(property MainPID)
		eventually logged 'lookup renamed.test'

		echo 'nameserver 192.0.2.1' >/etc/resolv.new
		mv /etc/resolv.new /etc/resolv.conf
		sed -i '$a 192.0.2.1 hosts.test' /etc/hosts
		eventually connected renamed
		eventually connected hosts

		fails connected linked
		ln -sf /var/lib/lease /etc/resolv.conf
		sleep 4
		echo 'nameserver 192.0.2.3' >/var/lib/lease
		eventually connected linked
		test "$(property MainPID)" = "$pid"

		# Installed alone, sluice.service has the files as they were at its start.
		systemctl mask --now sluice-names
		rm -r /run/sluice-names
		systemctl restart sluice
		eventually connected linked
		eventually connected hosts
		systemctl unmask sluice-names
		cp --remove-destination /var/lib/lease /etc/resolv.conf
		cp good.conf $conf`)
}

func testSandbox(t *testing.T) {
	guest(t, `install -D -m 600 /etc/sluice/tls.key /etc/ssl/private/tls.key
		root=/proc/$(property MainPID)/root
		ls $root/etc/hosts
		fails ls $root/etc/shadow
		sed -i s,/etc/sluice/tls.key,/etc/ssl/private/tls.key, $conf
		fails systemctl reload sluice
		eventually logged 'ssl/private/tls.key.*sandbox.*BindReadOnlyPaths=' -p err

		override BindReadOnlyPaths=/etc/ssl/private MemoryMax=128M ExecStart= "ExecStart=/usr/bin/sluice run -c $conf --log-format json"
		eventually logged '^\{"level":"notice",.*"time":.*router ready.*\}$' PRIORITY=5
		logged '"limit":"128Mi'
		fails logged '^[^{]'

		# Nor can the router look through the root directory of a process outside the sandbox.
		for pid in 1 $(systemctl show -P MainPID sluice-names); do
			sed "s,/etc/sluice/tls.key,/proc/$pid/root/etc/ssl/private/tls.key," good.conf >$conf
			fails systemctl reload sluice
		done
		cp good.conf $conf
		override`)
}

func testJoiningSite(t *testing.T) {
	host(t, `sluice mesh init paris --dir paris --address 192.0.2.1 --http none
		echo 'listener: [{host: 192.0.2.1, port: 5673, allowInsecure: true}]' >open.yaml
		daemon paris sluice run -c paris/sluice.conf -c open.yaml
		eventually grep 'router ready' paris.log
		sluice mesh invite rome --dir paris | guest 'cat >token'`)
	guest(t, `sluice mesh join file:token --address 192.0.2.2 --dir /var/lib/sluice
		cp /var/lib/sluice/sluice.conf $conf
		systemctl restart sluice
		messages --receive-url amqp://192.0.2.1:5673`)
	host(t, `echo 'address: [{prefix: news, distribution: topic}]' >mesh.yaml
		sluice mesh apply mesh.yaml --dir paris | grep 'rome .* current'
		eventually sluice stat problems --all`)
}

// A gateway without a battery starts in 1970. Here a crash restarts the router.
func testWrongClock(t *testing.T) {
	guest(t, `date -s 1970-01-02
		systemctl kill -s ABRT sluice`)
	guest(t, `eventually logged 'has crashed' -p err
		eventually logged "not valid yet; check this machine.s clock" -p warning
		sleep 20 # until the other site is missed
		fails sluice stat problems >problems
		cat problems
		grep 'Clock of router rome' problems
		fails grep -E 'revoke|Renewal' problems`)
	host(t, `guest date -s @$(date +%s)`)
	guest(t, `eventually messages --receive-url amqp://192.0.2.1:5673`)
}

func testRemoval(t *testing.T) {
	guest(t, `dpkg -r sluice
		fails systemctl is-active sluice sluice-names
		dpkg -i new.deb
		messages --receive-url amqp://192.0.2.1:5673

		# An upgrade does not start a router that was stopped.
		systemctl stop sluice
		dpkg -i new.deb
		fails systemctl is-active sluice

		# Nor does an installation start one that was disabled.
		systemctl disable sluice
		dpkg -r sluice
		dpkg -i new.deb
		fails systemctl is-active sluice

		dpkg -P sluice | grep 'kept /var/lib/private/sluice'
		find /etc /usr /var/lib/systemd /var/log -xdev -name '*sluice*' | fails grep .
		rm -r /var/lib/sluice /var/lib/private/sluice`)
}

// The last release holds the CA of a mesh, and the upgrade keeps it working.
func testUpgrade(t *testing.T) {
	guest(t, `dpkg -i old.deb
		sluice mesh init oslo --address 192.0.2.2 --dir /var/lib/sluice
		cp /var/lib/sluice/sluice.conf $conf
		connect upgraded
		cp $conf good.conf
		systemctl restart sluice
		eventually logged version=`+oldVersion)
	host(t, `guest sluice mesh invite shop --edge --dir /var/lib/sluice >token
		sluice mesh join file:token --dir shop --listen 127.0.0.1:5674 --http none
		sed -i s/5673/5675/ open.yaml
		daemon shop sluice run -c shop/sluice.conf -c open.yaml`)
	guest(t, `eventually messages --receive-url amqp://192.0.2.1:5675
		former=$(property InvocationID)
		dpkg -i new.deb
		journalctl _SYSTEMD_INVOCATION_ID=$former | grep 'Shut Down'
		eventually logged "version=$(dpkg-deb -f new.deb Version | tr + .)"
		cmp $conf good.conf
		eventually messages --receive-url amqp://192.0.2.1:5675
		echo 'address: [{prefix: news, distribution: topic}]' >mesh.yaml
		sluice mesh apply mesh.yaml --dir /var/lib/sluice | grep 'shop .* current'
		sed -i '$a 192.0.2.1 upgraded.test' /etc/hosts
		eventually connected upgraded

		dpkg -P sluice | grep 'kept /var/lib/private/sluice.*CA'
		ls /var/lib/private/sluice/ca.key`)
}

// Neither an upgrade nor an installation changes a configuration that is already there.
func testExistingConfiguration(t *testing.T) {
	guest(t, `dpkg -i old.deb
		cp $conf before.conf
		dpkg -i new.deb </dev/null
		cmp $conf before.conf
		dpkg -P sluice

		echo '# mine' >>before.conf
		install -D -m 644 before.conf $conf
		dpkg --force-confold -i new.deb
		cmp $conf before.conf
		dpkg -P sluice`)
}

// Debian's rpm does not know what is installed, hence --nodeps.
func testRPM(t *testing.T) {
	guest(t, `rpm --nodeps -i old.rpm
		systemctl start sluice
		echo '# mine' >>$conf
		rpm --nodeps -U new.rpm
		eventually logged "version=$(dpkg-deb -f new.deb Version | tr + .)"
		systemctl is-active sluice-names
		grep '# mine' $conf
		messages
		rpm -e sluice
		fails systemctl is-active sluice sluice-names

		# The system's presets enable a new service, but do not start it.
		rpm --nodeps -i new.rpm
		fails grep -E 'idleTimeoutSeconds|maxFrameSize' $conf
		systemctl is-enabled sluice
		fails systemctl is-active sluice
		rpm -e sluice

		# An upgrade leaves an unedited configuration as it is.
		rpm --nodeps -i old.rpm
		cp $conf before.conf
		rpm --nodeps -U new.rpm
		cmp $conf before.conf`)
}
