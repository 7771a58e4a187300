package scenarios

import (
	"testing"
	"testing/synctest"
	"time"

	. "sluice/amqp/amqptest"
	"sluice/amqp/clock"
	"sluice/amqp/messaging"
	"sluice/amqp/transport"
	"sluice/links"
	"sluice/router/address"
	"sluice/router/forward"
	"sluice/router/forward/credit"
)

// partner is another sluice router, as far as one address has to do with it.
type partner struct {
	*forward.Partner
	tb    testing.TB
	a     *forward.Address
	wake  int64 // when the address has something to do; 0 for never
	heard []credit.Record
}

// Router implements forward.Exchange.
func (p *partner) Router(uint32) *credit.Router { return &p.Partner.Router }

// Speaks implements forward.Exchange.
func (p *partner) Speaks(a *forward.Address, by *transport.Conn) {
	a.Tell(by, func(_ *credit.Router, r credit.Record) { p.heard = append(p.heard, r) })
}

// Wake implements forward.Exchange.
func (p *partner) Wake(_ *forward.Address, at int64) { p.wake = credit.Sooner(p.wake, at) }

// later lets time pass, with what a router does once a second.
func (p *partner) later(seconds int) {
	for i := range 100 * seconds {
		time.Sleep(time.Second / 100)
		now := clock.Now()
		if p.wake != 0 && p.wake <= now {
			p.wake = 0
			p.a.Tick()
		}
		if i%100 == 0 {
			p.a.Sweep(now, nil)
		}
	}
}

// last is what the partner has heard last.
func (p *partner) last() credit.Record {
	p.tb.Helper()
	if len(p.heard) == 0 {
		p.tb.Fatal("the partner has heard nothing")
	}
	return p.heard[len(p.heard)-1]
}

func (p *partner) wantShares(when string, want bool) {
	p.tb.Helper()
	if got := isShared(p.a); got != want {
		p.tb.Errorf("%s: the address knows of other routers: %v", when, got)
	}
}

// An address forgets other sluice routers when it has had nothing to do with them for
// half a minute: most addresses that many routers share are seldom used.
func TestSharingIsForgotten(t *testing.T) {
	begin := func(t *testing.T, frames ...any) (*partner, *end) {
		rt := newRouter(forward.Balanced)
		p := &partner{tb: t, Partner: forward.NewPartner("B", 1, links.NewHop("B", links.Budgets{OutgoingHigh: 1 << 20, OutgoingLow: 1 << 19}, nil))}
		rt.Table.Exchange = p
		name := address.Parse("q", rt.Identity)
		p.a = rt.Table.Acquire(name)
		p.a.SetFar(forward.Far{Hop: p.Hop, Partner: p.Partner, Cost: 1})
		client := open(t, rt, frames...)
		p.wantShares("before the first message", false)
		return p, client
	}
	t.Run("messages here", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			p, client := begin(t, Sending("out", 0, "q"))
			ttl := &messaging.Header{HasTTL: true, TTL: 45_000}
			client.write(Wire(With(Transfer(0, 0), append(ttl.Append(nil), Text("for B")...))))
			if n := p.last().Need; n == nil || n.Waiting != 1 {
				t.Fatalf("the partner heard %+v", p.last())
			}
			p.later(40)
			p.wantShares("while a message waits", true)
			p.later(10) // the message has expired
			n := p.last().Need
			if n == nil || n.Waiting != 0 {
				t.Fatalf("the partner heard %+v", p.last())
			}
			p.later(30)
			p.wantShares("while the partner has not answered", true)
			p.a.HearGrant(&p.Partner.Router, credit.Grant{Ledger: 1, Serial: p.last().Need.Serial}, nil)
			p.later(1)
			p.wantShares("half a minute later", false)
		})
	})
	t.Run("receivers here", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			p, _ := begin(t, Receiving("in", 0, "q"), Flow(0, 0, 1))
			p.a.HearNeed(&p.Partner.Router, credit.Need{Serial: 1, Waiting: 1}, nil)
			g := p.last().Grant
			if g == nil || g.Granted != 1 {
				t.Fatalf("the partner heard %+v", p.last())
			}
			p.later(40)
			p.wantShares("while the partner has credit", true)
			p.a.HearNeed(&p.Partner.Router, credit.Need{Ledger: g.Ledger, Serial: 2, Granted: 1, Returned: 1}, nil)
			p.later(29)
			p.wantShares("soon after", true)
			p.later(3)
			p.wantShares("half a minute later", false)
		})
	})
}
