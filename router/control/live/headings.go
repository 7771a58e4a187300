package live

import (
	"fmt"
	"strconv"
	"strings"

	"sluice/router/control/measure"
)

// headings say in a few words what is wrong. The problem's name replaces %s or %q.
var headings = map[measure.ProblemKind]string{
	measure.LostRouter:         "Router %s is lost",
	measure.UnreachableSite:    "Site %s is unreachable",
	measure.NoUplink:           "Edge router %s has no uplink",
	measure.ShortMemory:        "Router %s is short of memory",
	measure.ClosedForMemory:    "Client closed for lack of memory",
	measure.FlappingConnection: "Flapping connection %s",
	measure.FailingConnector:   "Connector %s is failing",
	measure.FailingAutoLink:    "Auto-link for %q is refused",
	measure.BrokerLimit:        "Broker %s is at a limit",
	measure.AddressLimit:       "Router %s is at an address limit",
	measure.StuckReceiver:      "Stuck receiver on %q",
	measure.SlowSubscriber:     "Slow subscriber on %q",
	measure.WaitingStream:      "Large message is stalled",
	measure.NoReceivers:        "No receiver for %q",
	measure.UnmatchedTopic:     "Topic %q may be misspelt",
	measure.FullAddress:        "Senders to %q are blocked",
	measure.RedeliveryQuota:    "Redelivery quota of %q is full",
	measure.UnsettledLimit:     "Too many unsettled messages",
	measure.SlowFilters:        "Slow filters on %q",
	measure.SubscriptionLoss:   "Subscription %q lost messages",
	measure.FailedReload:       "Reload of router %s failed",
	measure.AddressDrift:       "Routers disagree about %q",
	measure.CertificateEnds:    "Certificate of sslProfile %q needs attention",
	measure.Crashed:            "Router %s crashed",
	measure.RefusedLogin:       "Login refused",
	measure.WrongDistribution:  "Wrong distribution for %q",
	measure.NoTopicSupport:     "Router %s does not support topics",
	measure.RefusedTopic:       "Uplink refuses topic %q",
	measure.WrongSpelling:      "Another product's syntax in %q",
	measure.FilterMistake:      "Likely mistake in a filter on %q",

	measure.OutdatedConfiguration: "Site %s has an outdated mesh configuration",
}

// maxHeadingName is the most bytes of a name in a heading.
const maxHeadingName = 40

func heading(p *measure.Problem) string {
	if p.Others > 0 {
		return fmt.Sprintf("%d more of kind %s", p.Others, p.Kind)
	}
	name := measure.Cut(p.Name, maxHeadingName)
	return strings.NewReplacer("%s", name, "%q", strconv.Quote(name)).Replace(headings[p.Kind])
}
