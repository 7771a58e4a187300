package messagecmd

import (
	"slices"
	"strings"

	goamqp "github.com/Azure/go-amqp"
	"github.com/urfave/cli/v2"

	"sluice/amqp/frames"
	"sluice/cmd/internal/command"
)

// A subscription has the filters and the name of the shared subscription that "sluice receive" requests in its attach.
type subscription struct {
	selector, sql, share string
	durable              bool
}

const sqlFilterCode = 0x120

func newSubscription(c *cli.Context) (subscription, error) {
	s := subscription{selector: c.String("selector"), sql: c.String("sql"), share: c.String("share"), durable: c.Bool("durable")}
	if strings.TrimSpace(s.selector) == "" {
		s.selector = ""
	}
	if strings.TrimSpace(s.sql) == "" {
		s.sql = ""
	}
	if c.IsSet("share") && (s.share == "" || strings.Contains(s.share, "|")) {
		return s, command.Usagef("--share %q is not valid; use a name without |", s.share)
	}
	if s.durable && s.share == "" {
		return s, command.Usagef("--durable needs --share, which gives the subscription its name")
	}
	return s, checkTextOptions(c, "selector", "sql", "share")
}

// request adds the subscription to o and returns o. It follows the AMQP JMS mapping, which brokers understand too.
func (s subscription) request(o *goamqp.ReceiverOptions) *goamqp.ReceiverOptions {
	if s.selector != "" {
		o.Filters = []goamqp.LinkFilter{goamqp.NewSelectorFilter(s.selector)}
	}
	if s.sql != "" {
		o.Filters = append(o.Filters, goamqp.NewLinkFilter("sql-filter", sqlFilterCode, s.sql))
	}
	if s.share != "" {
		o.Name = s.share + "|global" // without the suffix "-volatile1" of JMS, with which the subscription would end with its last worker
		o.SourceCapabilities = []string{"topic", "shared", "global"}
		o.DesiredCapabilities = []string{"SHARED-SUBS"}
	}
	if s.durable {
		o.SourceDurability = goamqp.DurabilityUnsettledState
		o.SourceExpiryPolicy = goamqp.ExpiryPolicyNever
	}
	return o
}

// confirm fails if the peer has ignored a part of the request. Receiving would
// then consume messages that are meant for others.
func (s subscription) confirm(reply *frames.Attach, address string) error {
	source := reply.Source
	switch {
	case s.share != "" && !slices.Contains(reply.OfferedCapabilities, "SHARED-SUBS") && (source == nil || !slices.Contains(source.Capabilities, "shared")):
		return command.Messagesf("%q has no shared subscriptions; omit --share, or use an address that has distribution: topic", address)
	case s.selector != "" && (source == nil || !strings.Contains(string(source.Filter), s.selector)):
		return command.Messagesf("selectors are not applied on %q; omit --selector, or use an address that has distribution: multicast or topic", address)
	case s.sql != "" && (source == nil || !strings.Contains(string(source.Filter), s.sql)):
		return command.Messagesf("SQL filters are not applied on %q; omit --sql, or use an address that has distribution: multicast or topic", address)
	}
	return nil
}
