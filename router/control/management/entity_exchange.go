package management

import (
	"strconv"
	"strings"

	"sluice/router/control/config"
)

// An Exchange is an exchange entity and what it has done.
type Exchange struct {
	config.Exchange
	ID                                     uint64
	Bindings                               int
	Received, Forwarded, Diverted, Dropped uint64
}

// A Binding is a binding entity.
type Binding struct {
	config.Binding
	ID      uint64
	Matched uint64
}

func (d *Desk) exchangeKind() *kind {
	k := storedKind(d, "exchange", d.router.Exchanges, func(x *Exchange) (uint64, string) { return x.ID, x.Name }, func(x *Exchange) map[string]any {
		return configured("exchange", &x.Exchange, map[string]any{
			"bindingCount": uint32(x.Bindings), "receivedCount": x.Received, "droppedCount": x.Dropped, "forwardedCount": x.Forwarded, "divertedCount": x.Diverted,
		})
	})
	byAddress := finder(d, "exchange", "address", func(x *Exchange) string { return x.Address })
	k.create = func(name string, a attributes) (string, error) {
		if name == "" {
			return "", badRequest("exchange requires a unique name: the request has no name")
		}
		c, err := d.load("exchange", a)
		if err != nil {
			return "", err
		}
		x := c.Exchanges[0]
		if _, taken := k.named(name); taken {
			return "", badRequest("duplicate exchange name: there is already an exchange named '%s'", brief(name))
		}
		if other, taken := byAddress(x.Address); taken {
			return "", badRequest("duplicate exchange address: the exchange '%s' already has it", brief(other.Name))
		}
		return d.createNumbered("exchange", x)
	}
	k.remove = func(identity string) error { return d.router.DeleteExchange(numberOf(identity)) }
	return k
}

func (d *Desk) bindingKind() *kind {
	values := func(b *Binding) map[string]any {
		return configured("binding", &b.Binding, map[string]any{"name": nameOr(b.Name, "binding", b.ID), "bindingKey": b.Key, "matchedCount": b.Matched})
	}
	k := listedKind("router.config.binding", d.router.Bindings, func(b *Binding) string { return identityOf(b.ID) }, values)
	// There may be thousands, and programs ask for them one after the other.
	lookUp(k, func(identity string) (Binding, bool) { return d.router.Binding(numberOf(identity)) }, values)
	k.named = func(name string) (string, bool) {
		id, ok := d.router.BindingNamed(name)
		if number, is := strings.CutPrefix(name, "binding/"); !ok && is {
			n, err := strconv.ParseUint(number, 10, 64)
			b, there := d.router.Binding(n + 1)
			id, ok = n+1, err == nil && there && b.Name == ""
		}
		return identityOf(id), ok
	}
	k.create = func(name string, a attributes) (string, error) {
		if _, taken := k.named(name); taken {
			return "", badRequest("Name conflicts with an existing entity")
		}
		c, err := d.load("binding", a)
		if err != nil {
			return "", err
		}
		b := c.Bindings[0]
		if d.router.Bound(b) {
			return "", badRequest("exchange '%s' already has a binding with the same bindingKey and nextHopAddress", b.Exchange)
		}
		return d.createNumbered("binding", b)
	}
	k.remove = func(identity string) error { return d.router.DeleteBinding(numberOf(identity)) }
	return k
}
