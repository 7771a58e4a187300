package admission

import (
	"strings"

	"sluice/amqp"
	"sluice/links"
	"sluice/router/address"
	"sluice/router/address/filter"
	"sluice/router/forward"
)

// filterCapabilities are those of AMQP Filter Expressions 1.0. They are offered in the attach and not in the open,
// because they depend on the address.
var filterCapabilities = []amqp.Symbol{"AMQP_FILTEX_SQL_V1_0", "AMQP_FILTEX_PROP_V1_0"}

func (r *Request) shared() bool { return r.subscription != nil && r.subscription.shared }

// filtered reports whether filters apply to this receiver of a.
func (r *Request) filtered(a *forward.Address) bool { return r.shared() || a.AppliesFilters() }

// filters returns the filters of a receiver that the router applies, and the filter set that it echoes in its attach. The
// result depends on the Address and not on the configuration, because an Address keeps its distribution across a reload for
// as long as it is in use.
func (c *Client) filters(r *Request, a *forward.Address) (filter.Request, *amqp.Error) {
	if len(r.Source.Filter) == 0 {
		return filter.Request{}, nil
	}
	want, err := c.compile(r)
	switch {
	case !r.filtered(a):
		if want.Selection != "" && !c.router.IgnoreSelectors {
			return filter.Request{}, c.filterRefusal(want.Selection, a)
		}
		return filter.Request{Echo: want.EchoBlank}, nil
	case err != nil:
		return filter.Request{}, err.AMQP()
	case want.Filter != nil && int64(want.Filter.Size()) > r.Endpoint.Conn().Holder().Room():
		return filter.Request{}, amqp.Errorf(amqp.CondResourceLimitExceeded, "the connection has too little memory left for this filter; close some of its links, or raise the router's memoryLimit")
	case r.shared():
		return filter.Request{Echo: want.Echo, Mistake: want.Mistake}, nil // applied before a message gets to the address
	}
	return want, nil
}

// compile compiles the filters of a receiver, at the expense of its connection.
func (c *Client) compile(r *Request) (filter.Request, *filter.Error) {
	want, err := filter.Guarded(c.router.Faults, filter.Compile, r.Source.Filter)
	c.chargeCompile(r, filter.CompileSteps(len(r.Source.Filter), want.Filter, err))
	return want, err
}

func (c *Client) chargeCompile(r *Request, steps int) {
	c.router.Table.Topics.Evaluator.ChargeCompile(r.Endpoint.Conn(), steps)
}

// hint returns nil unless the source of a receiver suggests a mistake.
func (r *Request) hint(m *filter.Mistake) *links.Hint {
	var h links.Hint
	if m != nil {
		h = links.Hint{Wrong: m.Wrong, Why: m.Why, Right: m.Right, Certain: m.Certain}
	}
	if source := r.written.Source.Address; r.conn.Tenant != "" && strings.Contains(source, "://") {
		h.Source = source
	}
	if h == (links.Hint{}) {
		return nil
	}
	return new(h)
}

func (c *Client) filterRefusal(selection string, a *forward.Address) *amqp.Error {
	const otherwise = ", use a linkRoute to a broker, or set ignoreSelectors: yes in the router section to receive every message"
	remedy := "give the address distribution: multicast or topic" + otherwise
	name, _ := address.ParseKey(a.Key)
	switch t := c.router.Treatment(name); {
	case t.Distribution == forward.Multicast:
		remedy = "the configured distribution takes effect once all links of the address have closed"
	case t.WorkQueue || t.Ingress != t.Egress: // a topic would discard the messages that have to wait
		remedy = "send each kind of message to a queue of its own" + otherwise
	}
	return amqp.Errorf(amqp.CondNotImplemented, "the router does not support %s on a %s address; %s", selection, a.Distribution, remedy)
}
