//go:build linux

package platforms

import (
	"sync/atomic"
	"testing"

	"sluice/tests/harness/steady"
)

// The last release runs with listeners that are now errors: one in a file that only the unit's options and environment
// complete, and one on the command line of a second instance. The upgrade must not disturb a client, and its message must
// lead to routers of the new version.
func testRefusedUpgrade(t *testing.T, format string) {
	functions := map[string]string{
		"deb": `put() { dpkg -i $1.deb; }
			clean() { dpkg -s sluice | grep 'Status: install ok installed'; dpkg --audit | fails grep .; }
			remove() { dpkg -P sluice; }
			`,
		"rpm": `put() { rpm --nodeps --replacepkgs -U $1.rpm; }
			clean() { rpm -q sluice | wc -l | grep -x 1; rpm -q sluice | fails grep -F ` + oldVersion + `; }
			remove() { rpm -e sluice; }
			`,
	}[format] + `units='sluice sluice@second'
		pids() { systemctl show -P MainPID $units; }
		`
	guest(t, functions+`put old
		printf '%s\n' 'listener {' 'host: ${ADDRESS}' 'port: 5800' '}' >/etc/sluice/open.conf
		chmod 600 /etc/sluice/open.conf
		override Environment=ADDRESS=192.0.2.2 ExecStart= "ExecStart=/usr/bin/sluice run -c $conf \\" '  -c /etc/sluice/open.conf'
		printf '%s\n' '[Service]' Type=notify DynamicUser=yes EnvironmentFile=-/etc/sluice/%i.env \
			'ExecStart=/usr/bin/sluice run --id %i --listen 192.0.2.2:5801 --http none' >/run/systemd/system/sluice@.service
		systemctl start sluice@second
		pids >before`)

	var connections atomic.Int32
	url := func() string { connections.Add(1); return "amqp://192.0.2.2:5800" }
	clients := steady.Start("orders", url, url)
	guest(t, functions+`put new >upgrade.log 2>&1 || { cat upgrade.log; false; }
		cat upgrade.log
		pids | cmp - before
		clean
		grep 'open.conf:1.*192.0.2.2:5800' upgrade.log
		grep -e --allow-insecure upgrade.log
		grep 'sluice migrate' upgrade.log
		grep 'systemctl restart sluice.service sluice@second.service' upgrade.log
		systemctl show -P DropInPaths $units | fails grep upgrade
		sluice version | fails grep -F `+oldVersion)
	clients.End(t)
	if n := connections.Load(); n != 2 {
		t.Errorf("the sender and the receiver connected %d times", n)
	}
	host(t, `guest cat upgrade.log >"upgrade-$1.log"`, format)

	guest(t, functions+`ADDRESS=192.0.2.2 sluice migrate --from sluice /etc/sluice/open.conf >migrated.conf
		cp migrated.conf /etc/sluice/open.conf
		fails /usr/libexec/sluice-check-services 2>check.log
		fails grep open.conf check.log
		echo SLUICE_ALLOW_INSECURE=true >/etc/sluice/second.env
		/usr/libexec/sluice-check-services
		pids | cmp - before
		systemctl restart $units
		eventually logged "version=$(dpkg-deb -f new.deb Version | tr + .)"`)
	host(t, `for port in 5800 5801; do messages --url amqp://192.0.2.2:$port; done`)

	// The check sees what the router would see: root can read this file, but it is outside the sandbox.
	guest(t, functions+`echo secret | sluice users add /etc/outside alice
		cp $conf good.conf
		add listener 'host: 127.0.0.1' 'port: 5802' 'saslUsersFile: /etc/outside'
		sluice check $conf
		fails /usr/libexec/sluice-check-services
		cp good.conf $conf

		# With a configuration that passes, the package restarts the router.
		former=$(property InvocationID)
		put new
		test "$(property InvocationID)" != "$former"
		messages

		systemctl stop sluice@second
		remove
		rm -rf /run/systemd/system/sluice* /etc/sluice /etc/outside`)
}
