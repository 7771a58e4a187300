package autolinks

import (
	"strings"

	"sluice/amqp"
	"sluice/amqp/frames"
	"sluice/amqp/transport"
	"sluice/buffers"
	"sluice/links"
	"sluice/router/control/config"
	"sluice/router/wire/qd"
)

// For a link without capabilities, Artemis creates a missing address as a multicast one, which accepts messages and
// keeps none. So an auto-link asks it for a queue. But a sender that does so turns an existing multicast address into
// a queue, whereas a receiver is refused. A receiver without credit therefore asks first, and the auto-link names the
// capability only if that probe succeeds.

const capQueue amqp.Symbol = "queue"

// A nodeKind is the result of a probe: the kind of node that an address names at the broker.
type nodeKind uint8

const (
	nodeUnknown nodeKind = iota
	nodeQueue
	nodeOther // a multicast address, or one that the router may not receive from
)

// needsProbe reports whether the router has to probe Artemis to choose the capability of an auto-link. A fully qualified
// queue name (with "::") needs no probe, because it says which queue is meant.
func needsProbe(c *transport.Conn, cfg *config.AutoLink) bool {
	subscribes := durabilities[cfg.Durability] != 0
	return cfg.Capabilities == "" && !subscribes && !strings.Contains(cfg.At(), "::") && links.IsArtemis(c)
}

// A probe is a link that ends as soon as it is answered. It implements transport.Initiated.
type probe struct {
	ep    *transport.Endpoint
	kind  nodeKind
	ended func(nodeKind)
}

var _ interface {
	transport.Receiving
	transport.Initiated
} = (*probe)(nil)

// probe attaches a probe link in place of the auto-link of l, and notifies the agent of the result when the probe ends.
func (a *Agent) probe(l *carrier, cfg *config.AutoLink, release func()) (err error) {
	p := &probe{kind: nodeOther, ended: func(kind nodeKind) {
		l.session.End(nil)
		release()
		a.tell(probed{l.pair, kind})
	}}
	attach := qd.Attach(amqp.RoleReceiver, cfg.At(), "")
	attach.Source.Capabilities = []amqp.Symbol{capQueue}
	if l.ep, err = l.session.Attach(p, attach); err != nil {
		l.session.End(nil)
	}
	return err
}

func (p *probe) Bind(e *transport.Endpoint)   { p.ep = e }
func (p *probe) Flow(*frames.Flow) error      { return nil }
func (p *probe) FlowState(*frames.Flow)       {}
func (p *probe) Refused(transport.CloseCause) {}
func (p *probe) Gone(bool)                    { p.ended(p.kind) }

func (p *probe) Answered(*frames.Attach) {
	p.kind = nodeQueue
	p.ep.Detach(true, nil)
}

func (p *probe) Transfer(_ *frames.Transfer, payload buffers.Slice) error {
	payload.Release()
	return transport.LinkErrorf(amqp.CondTransferLimitExceeded, "the link has no credit")
}
