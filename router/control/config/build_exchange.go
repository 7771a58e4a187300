package config

import (
	"cmp"

	"sluice/router/address/topic"
)

// Exchange is an exchange entity: an address whose messages go to others by their subject.
type Exchange struct {
	Pos            Position
	Name           string // never empty
	Address        string
	Phase          int
	Alternate      string `attr:"alternateAddress"` // gets what no binding takes; empty for nobody
	AlternatePhase int
	MatchMethod    string // amqp or mqtt
}

// Method is how keys of bindings are written.
func (x *Exchange) Method() topic.Method {
	if x.MatchMethod == "mqtt" {
		return topic.MQTT
	}
	return topic.AMQP
}

// Binding is a binding entity: messages of an exchange with some subjects go to an address.
type Binding struct {
	Pos          Position
	Name         string // as given; empty if not
	Exchange     string `attr:"exchangeName"`
	Key          string `attr:"bindingKey"`
	NextHop      string `attr:"nextHopAddress"`
	NextHopPhase int
}

// What identifies a binding in changes: its name, or else what it does.
func (b *Binding) ident() string {
	return cmp.Or(b.Name, b.Exchange+" "+b.Key+" "+b.NextHop)
}

func (b *builder) addExchange(e *entity) {
	x := decode(e, Exchange{Pos: e.pos})
	b.checkMobile(e, "address")
	b.checkMobile(e, "alternateAddress")
	if x.Name == "" {
		b.missing(e.pos, "exchange", "name", e.empty)
	}
	if first, twice := b.claim("exchange.address", x.Address, e.pos); twice {
		b.mistake(e.posOf("address"), "the exchange %s already has the address %s; use another address", refer(e.pos, first), quoted(x.Address))
	}
	b.config.Exchanges = append(b.config.Exchanges, x)
}

func (b *builder) addBinding(e *entity) {
	n := decode(e, Binding{Pos: e.pos, Key: "#"}) // all messages
	b.checkMobile(e, "nextHopAddress")
	b.config.Bindings = append(b.config.Bindings, n)
	b.boundAt = append(b.boundAt, e)
}

// checkBindings checks bindings against their exchanges, which may stand behind them.
func (b *builder) checkBindings() {
	exchanges := make(map[string]*Exchange)
	for i := range b.config.Exchanges {
		exchanges[b.config.Exchanges[i].Name] = &b.config.Exchanges[i]
	}
	same := make(map[Binding]Position)
	for i, e := range b.boundAt {
		n := &b.config.Bindings[i]
		x := exchanges[n.Exchange]
		if x == nil {
			continue
		}
		if err := x.Method().Check(n.Key); err != nil {
			b.mistake(e.posOf("bindingKey"), "bindingKey %s: %v, because the exchange has matchMethod: %s", quoted(n.Key), err, x.MatchMethod)
		}
		key := *n
		key.Pos, key.Name = Position{}, ""
		if first, twice := same[key]; twice {
			b.mistake(e.pos, "this binding is already defined %s; remove one of them", refer(e.pos, first))
		}
		same[key] = e.pos
	}
}
