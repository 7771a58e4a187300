package config

import (
	"errors"
	"fmt"
	"io/fs"
	"net"
	"net/netip"
	"os"

	"sluice/router/base/platform"
	"sluice/router/control/hosts"
	"sluice/router/control/logging"
)

// What these find out holds for this machine, and now; see Options.Probe. It is a warning: the file may be meant for another
// machine, or the address of a listener may move between two.

// cannotStart warns that the router would not start here.
func (b *builder) cannotStart(pos Position, why error) {
	b.warn(pos, "the router cannot start on this machine now: %v", why)
}

// lookUp reports a host that there is not. If nobody can be asked for hosts, it says so once.
func (b *builder) lookUp(pos Position, name string) bool {
	if b.noNames {
		return false
	}
	_, err := hosts.Lookup(name)
	if err != nil {
		b.noNames = errors.As(err, new(*net.DNSError))
		b.cannotStart(pos, err)
	}
	return err == nil
}

// probeListener reports an address that the listener cannot have. It tries another port, because its own may be taken by the router.
func (b *builder) probeListener(e *entity, l *Listener) {
	if !b.probe || l.Host == "" || otherFamily(l.Host, l.Family) != "" {
		return
	}
	pos := e.posOf("host")
	if _, err := netip.ParseAddr(l.Host); err != nil && !b.lookUp(pos, l.Host) {
		return
	}
	n, err := net.Listen(l.Network(), net.JoinHostPort(l.Host, "0"))
	switch {
	case err == nil:
		n.Close()
	case errors.Is(err, platform.ErrAddrNotAvailable):
		b.cannotStart(pos, fmt.Errorf("it has no address %s", quoted(l.Host)))
	default:
		var op *net.OpError
		if errors.As(err, &op) {
			err = op.Err
		}
		b.cannotStart(pos, fmt.Errorf("it cannot listen on host %s: %w", quoted(l.Host), err))
	}
}

// probeSyslog reports that the machine has no syslog.
func (b *builder) probeSyslog(e *entity) {
	if !b.probe {
		return
	}
	if err := logging.ProbeSyslog(); err != nil {
		b.cannotStart(e.posOf("outputFile"), err)
	}
}

// probeSpoolDirectory reports a spoolDirectory that exists but is not a usable directory. The router creates a missing directory.
func (b *builder) probeSpoolDirectory() {
	dir := b.config.Router.SpoolDirectory
	if !b.probe || dir == "" {
		return
	}
	switch info, err := os.Stat(dir); {
	case errors.Is(err, fs.ErrNotExist):
	case err != nil:
		b.cannotStart(b.router.posOf("spoolDirectory"), fmt.Errorf("spoolDirectory: %w", err))
	case !info.IsDir():
		b.cannotStart(b.router.posOf("spoolDirectory"), fmt.Errorf("spoolDirectory %s is a file; name a directory", quoted(dir)))
	}
}
