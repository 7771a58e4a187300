package enroll

import (
	"fmt"
	"net"
	"net/netip"
	"regexp"
	"slices"
	"strings"
)

// DefaultClientPort is the port of a site's listener for clients.
const DefaultClientPort = "5671"

const maxClientHosts = 512 // bytes in all, so that they fit in a certificate request

var validDNSName = regexp.MustCompile(`^([a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?\.)*[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?$`)

// ParseClientHosts parses HOST[:PORT],... into a list of HOST:PORT, at which clients reach a site. A host without a port gets port.
func ParseClientHosts(text, port string) (hosts []string, err error) {
	for item := range strings.SplitSeq(text, ",") {
		host, ok := parseClientHost(strings.TrimSpace(item), port)
		if !ok {
			return nil, fmt.Errorf("%.100q is not a host that clients can connect to; use DNS names or IP addresses, with an optional port and without wildcards, separated by commas", item)
		}
		if !slices.Contains(hosts, host) {
			hosts = append(hosts, host)
		}
	}
	if len(strings.Join(hosts, ",")) > maxClientHosts {
		return nil, fmt.Errorf("the hosts of one site may have %d bytes in all; use fewer", maxClientHosts)
	}
	return hosts, nil
}

func parseClientHost(text, port string) (_ string, ok bool) {
	if _, _, err := net.SplitHostPort(text); err != nil {
		text = net.JoinHostPort(strings.Trim(text, "[]"), port)
	}
	a, err := ParseAddress(text)
	if err != nil || strings.ContainsAny(text, "/?#") || strings.HasSuffix(text, ":") {
		return "", false
	}
	if ip, err := netip.ParseAddr(a.Host); err == nil {
		a.Host = ip.Unmap().String()
		return a.hostPort(), !ip.Unmap().IsUnspecified()
	}
	a.Host = strings.ToLower(strings.TrimSuffix(a.Host, "."))
	return a.hostPort(), len(a.Host) <= 253 && validDNSName.MatchString(a.Host)
}

// hostNames returns the hosts of a list of HOST:PORT, each once.
func hostNames(hosts []string) (names []string) {
	for _, h := range hosts {
		if name, _, err := net.SplitHostPort(h); err == nil && !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	return names
}

// checkApproved refuses a site that asks for a host name that its invitation lacks.
func (r *record) checkApproved(requested []string) error {
	for _, name := range requested {
		if !slices.Contains(hostNames(r.ClientHosts), name) {
			return refusal(fmt.Sprintf("the CA has not approved the client host %.253q for site %q; leave it out and use the same token, or invite the site again with --client-hosts", name, r.Name))
		}
	}
	return nil
}

// checkHosts refuses client hosts that another site could pose as. A site's certificate has no host names, so TLS libraries
// treat the site's name as a host name.
func (g *registry) checkHosts(site string, hosts []string) error {
	names := hostNames(hosts)
	for _, r := range g.Sites {
		switch {
		case r.Name == site || r.Role == Client:
		case r.holdsName() && slices.Contains(names, strings.ToLower(r.Name)):
			return fmt.Errorf("client host %q is the name of another site; use a longer host name", r.Name)
		case r.State != revoked && slices.Contains(hostNames(r.ClientHosts), strings.ToLower(site)):
			return fmt.Errorf("%q is a client host of site %q; choose another name", site, r.Name)
		}
	}
	return nil
}

// ClientHosts returns the approved client hosts of the sites that have any. Only the CA's directory knows the hosts of sites
// that are merely invited.
func (d Dir) ClientHosts() (map[string][]string, error) {
	all, _, err := d.List()
	hosts := map[string][]string{}
	for _, s := range all {
		if s.State != revoked && s.ClientHosts != nil {
			hosts[s.Name] = s.ClientHosts
		}
	}
	return hosts, err
}
