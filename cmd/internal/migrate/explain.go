package migrate

import (
	"fmt"
	"slices"
	"strings"

	"sluice/router/control/config"
)

// explain says what people have to know: what is so for every router, and what this configuration adds.
func (p *Plan) explain() {
	c := p.Config
	for _, w := range c.Warnings {
		switch w.Class() {
		case config.Different:
			p.Notice = append(p.Notice, p.sentence(w))
		case config.Doubtful:
			p.Look = append(p.Look, p.sentence(w))
		}
	}
	for i := range c.Listeners {
		if l := &c.Listeners[i]; l.HTTP && l.WebSockets && l.HTTPRootDir != "" {
			p.Notice = append(p.Notice, fmt.Sprintf("Port %s serves sluice's own web console, at /console/.", l.Port))
		}
	}
	p.Notice = append(p.Notice, p.report(slices.Concat(differences, defaultChanges))...)
	p.Rights = p.report(slices.Concat(accessChanges, loginChanges))
	p.Blockers = p.report(slices.Concat(blockers, metricsChanges))
	for i := range c.AuthServices {
		if s := &c.AuthServices[i]; s.SSLProfile != "" && s.VerifyHostname {
			p.First = append(p.First, fmt.Sprintf("Check that the certificate of the authentication service %q is for the host %s. "+
				"Qpid Dispatch did not check this. To turn the check off, set verifyHostname: no in the authServicePlugin section.", s.Name, s.Host))
		}
	}
	if p.dir == "" {
		return
	}
	for i := range c.Logs {
		if out := c.Logs[i].Output; out != "" && out != "stderr" && out != "stdout" && !strings.HasPrefix(out, "/var/log/sluice/") {
			p.First = append(p.First, fmt.Sprintf("%v: The log file is %s, but as a systemd service, sluice can write log files only in /var/log/sluice. "+
				"Set outputFile to a file in that folder. Or remove outputFile; journalctl then shows the log.", p.place(c.Logs[i].Pos), out))
		}
	}
}

// Same says what works as before.
func (p *Plan) Same() []string {
	c := p.Config
	var same []string
	for _, of := range []struct {
		n    int
		what string // in the plural
	}{
		{len(c.Listeners), "listeners"}, {len(c.Connectors), "connectors"}, {len(c.SSLProfiles), "sslProfiles"},
		{len(c.AuthServices), "authServicePlugins"}, {len(c.Addresses), "addresses"}, {len(c.LinkRoutes), "linkRoutes"},
		{len(c.AutoLinks), "autoLinks"}, {len(c.Exchanges), "exchanges"}, {len(c.Bindings), "bindings"}, {len(c.Vhosts), "vhosts"}, {len(c.Logs), "logs"},
	} {
		switch of.n {
		case 0:
		case 1:
			same = append(same, "1 "+strings.TrimSuffix(strings.Replace(of.what, "sses", "sss", 1), "s"))
		default:
			same = append(same, fmt.Sprintf("%d %s", of.n, of.what))
		}
	}
	return same
}
