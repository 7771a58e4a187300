package live

import (
	"fmt"
	"strings"

	"sluice/router/control/measure"
	"sluice/router/internal/base/quota"
)

// shortages reports the totals for which links are refused, here or at the interior router. It is called with looking held.
func (f *finding) shortages() {
	ledger := f.Shared.Quota
	if ledger == nil {
		return
	}
	for _, s := range ledger.Shortages() {
		remedy := s.Total.Remedy()
		f.addShortage(s.Culprit, measure.Problem{
			Key: fmt.Sprint("total/", s.Total),
			Text: fmt.Sprintf("router %s is near its limit of %s, and has refused its heaviest users %s. %s",
				f.Router.ID, s.Total.Describe(s.Limit), number(int(s.Refused), "link"), culpritText(s)),
			Advice: strings.ToUpper(remedy[:1]) + remedy[1:],
		})
	}
	if n, reason, c := ledger.Waiting(); n > 0 {
		p := measure.Problem{
			Key: "uplink", Critical: true,
			Text: fmt.Sprintf("the interior router has no room for %s of edge router %s, whose addresses work only locally until it has. It says: %s",
				number(n, "link"), f.Router.ID, reason),
			Advice: "Close unused links",
		}
		if c.Links > 0 {
			p.Text += fmt.Sprintf(". The heaviest client is %s, with %s", ownerText(c.Owner), number(c.Links, "link"))
		}
		f.addShortage(c, p)
	}
}

func (f *finding) addShortage(c quota.Culprit, p measure.Problem) {
	p.Kind, p.Type, p.Entity, p.Name = measure.AddressLimit, "router", f.Router.ID, f.Router.ID
	p.Since, p.Advice, p.Command = f.began(p.Kind, p.Key, 0), p.Advice+". See the connections", "sluice stat connections"
	if c.Links > 0 {
		p.Peers = []string{c.Container}
	}
	f.add(p)
}

func culpritText(s quota.Shortage) string {
	c := s.Culprit
	if c.Links == 0 {
		return "No connection here has any of it"
	}
	text := fmt.Sprintf("The heaviest here is %s, with %s", ownerText(c.Owner), s.Total.Amount(c.Held))
	if c.UserHeld > c.Held {
		text += fmt.Sprintf("; its user has %s on %s", s.Total.Amount(c.UserHeld), number(c.Connections, "connection"))
	}
	return text
}

func ownerText(o quota.Owner) string {
	text := fmt.Sprintf("%q (user %q", told(o.Container), told(o.User))
	if o.Tenant != "" {
		text += fmt.Sprintf(", tenant %q", told(strings.TrimSuffix(o.Tenant, "/")))
	}
	if o.Edge {
		text = "edge router " + text
	}
	return text + ")"
}
