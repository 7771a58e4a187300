package guards

import (
	"fmt"
	"net"
	"strings"
	"testing"

	"sluice/amqp/amqptest"
)

// alive fails if the router has closed the connection.
func (p *peer) alive() {
	p.Helper()
	p.send(amqptest.Sending("probe", 0, "q"))
	p.want(attach)
	p.send(amqptest.Detach(0, true))
	p.want(detach)
}

// succession are the ways in which a reload can put another listener in the place of the tested one.
var succession = map[string]func(r *rig, oldnew ...string){
	"changed": (*rig).reload,
	"renamed": func(r *rig, oldnew ...string) {
		port := fmt.Sprint("port: ", r.addr(false).(*net.TCPAddr).Port, ", role")
		r.reload(append(oldnew, "port: 0, role", port, "name: tested", "name: renamed")...)
	},
	"recreated": func(r *rig, oldnew ...string) {
		c := r.config()
		c.Listeners = c.Listeners[1:]
		_, err := r.running.Reload(c)
		must(r.T, err)
		r.reload(oldnew...)
	},
}

func TestReloadOfPeerIDs(t *testing.T) {
	credentials := newCredentials(t)
	for name, change := range succession {
		for role := range strings.FieldsSeq(allRoles) {
			t.Run(name+"/"+role, func(t *testing.T) {
				r := &rig{T: t, credentials: credentials, role: role, settings: settings{listener: "peerIds: 'a, b'"}}
				r.start()
				a, b := r.connect(login{id: "a"}), r.connect(login{id: "b"})
				a.want(begin)
				b.want(begin)
				change(r, "a, b", "a")
				b.want("add it to peerIds")
				a.alive()
			})
		}
	}
}

// A router's ID is compared with its container-id only while there are peerIds, so it must connect again.
func TestReloadAddsPeerIDs(t *testing.T) {
	credentials := newCredentials(t)
	for role := range strings.FieldsSeq(allRoles) {
		r := &rig{T: t, credentials: credentials, role: role}
		r.start()
		p := r.connect(login{})
		p.want(begin)
		r.listener = "peerIds: peer"
		if r.reload(); strings.Contains(clients, role) {
			p.alive()
		} else {
			p.want("must connect again")
		}
	}
}

func TestReloadClosesOutdated(t *testing.T) {
	credentials := newCredentials(t)
	const on, off = "closeOutdated: yes, uidFormat", "closeOutdated: no, uidFormat"
	for name, c := range map[string]struct {
		oldnew []string
		closes bool
	}{
		"crlFile":         {[]string{"uidFormat", on, "DIR/crl", "DIR/newer"}, true},
		"caCertFile":      {[]string{"uidFormat", on, "DIR/ca", "DIR/more"}, true},
		"another profile": {[]string{"uidFormat", on, "DIR/crl", "DIR/newer", ": tls", ": next"}, true},
		"allowMissingCrl": {[]string{"uidFormat", "allowMissingCrl: yes, " + on}, true},
		"same content":    {[]string{"uidFormat", on, "DIR/crl", "DIR/copy"}, false},
		"turned off":      {[]string{"uidFormat", off, "DIR/ca", "DIR/more"}, false},
	} {
		for how, change := range succession {
			t.Run(name+"/"+how, func(t *testing.T) {
				r := &rig{T: t, credentials: credentials, role: "normal", transport: transport{tls: true}, settings: settings{listener: certificates}}
				r.start("uidFormat", on)
				p, plain := r.connect(login{cert: &r.good}), r.connect(login{plain: true})
				p.want(begin)
				if change(r, c.oldnew...); c.closes {
					p.want("must connect again")
				} else {
					p.alive()
				}
				plain.alive()
			})
		}
	}
}
