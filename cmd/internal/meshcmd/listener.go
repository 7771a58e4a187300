package meshcmd

import (
	"cmp"
	"maps"
	"net"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"sluice/cmd/internal/command"
	"sluice/router/control/enroll"
)

// clientHostsFlag parses --client-hosts, with port as the default port. It returns nil if the option is not given.
func clientHostsFlag(c *cli.Context, port string) ([]string, error) {
	if !c.IsSet("client-hosts") {
		return nil, nil
	}
	hosts, err := enroll.ParseClientHosts(c.String("client-hosts"), port)
	if err != nil {
		return nil, command.Usagef("--client-hosts: %w", err)
	}
	return hosts, nil
}

// clientListenAddress is where a site accepts remote clients, or "none".
func (s siteConfig) clientListenAddress() string {
	if s.ClientHosts == nil {
		return "none"
	}
	first, _ := enroll.ParseAddress(s.ClientHosts[0])
	for _, host := range s.ClientHosts[1:] { // with different hosts, listen on all interfaces even if the first is loopback
		if at, _ := enroll.ParseAddress(host); at.Host != first.Host {
			return cmp.Or(s.ClientListen, ":"+first.Port)
		}
	}
	return cmp.Or(s.ClientListen, listenAddress(first))
}

func (w *confWriter) clientListener(address string) {
	w.listener("Remote clients, with a certificate of the mesh or as one of its users.", "clients", address, "sslProfile", "mesh", "meshClients", "yes",
		"requireSsl", "yes", "authenticatePeer", "yes", "saslMechanisms", "EXTERNAL SCRAM-SHA-512 SCRAM-SHA-256 PLAIN")
}

// approve replaces the client hosts that a joining site has requested with the hosts that the CA has approved, which include
// the requested host names. It warns if the site wanted a listener for clients, but the CA has approved no host.
func (s *siteConfig) approve(c *cli.Context, hosts []string) {
	asked := s.ClientHosts
	s.ClientHosts = hosts
	if hosts == nil {
		if asked != nil || (s.ClientListen != "" && s.ClientListen != "none") {
			command.Notef(c, "warning: the site gets no listener for clients, because the CA has approved no client hosts; run \"sluice mesh update NAME --client-hosts HOSTS\" at the CA's site")
		}
		return
	}
	if asked != nil && s.ClientListen == "" && !slices.Contains(hosts, asked[0]) && !strings.HasSuffix(asked[0], ":"+enroll.DefaultClientPort) {
		_, port, _ := net.SplitHostPort(asked[0]) // --client-hosts names this port, and the invitation does not
		s.ClientListen = ":" + port
	}
}

func (s siteConfig) noteClients(c *cli.Context) {
	if at := s.clientListenAddress(); at != "none" {
		command.Notef(c, "It accepts clients over TLS on %s, as %s.", at, strings.Join(s.ClientHosts, ", "))
	}
}

// noteClientListener prints the listener section that an existing site needs for its client hosts, or advises removing the
// listener if there are none. The command does not edit the site's configuration file, which belongs to its operator.
func noteClientListener(c *cli.Context, site string, hosts []string) {
	if len(hosts) == 0 {
		command.Notef(c, "Remove the listener \"clients\" from the sluice.conf of %s. Clients trust that listener's certificate until it expires.", site)
		return
	}
	var w confWriter
	w.clientListener(siteConfig{ClientHosts: hosts}.clientListenAddress())
	command.Notef(c, "Unless %s has this listener, add it to its sluice.conf, and run \"sluice reload\" there:", site)
	_, _ = c.App.Writer.Write(w.Bytes())
}

// noteSharedHosts prints a note for each client host that the given site shares with another site. It ignores ports, because
// certificates do not name them.
func noteSharedHosts(c *cli.Context, dir enroll.Dir, site string) {
	hosts, _ := dir.ClientHosts() // the command has just read the directory
	name := func(hostPort string) string {
		host, _, _ := net.SplitHostPort(hostPort)
		return host
	}
	for _, own := range hosts[site] {
		for _, other := range slices.Sorted(maps.Keys(hosts)) {
			if other != site && slices.ContainsFunc(hosts[other], func(h string) bool { return name(h) == name(own) }) {
				command.Notef(c, "Site %s has the client host %s too, so clients accept either site under that name.\n"+
					"That is right behind a load balancer or on one machine. Otherwise, give each site its own host.", other, name(own))
				break
			}
		}
	}
}
