package summary

import (
	"sluice/amqp/encoding"
	"sluice/router/address/filter"
)

// A Pool compiles each filter once, however many parts have it. The zero Pool is empty.
type Pool struct {
	filters map[string]*pooled
	bytes   int
}

type pooled struct {
	key    string
	filter *filter.Filter
	uses   int
}

// A Compiled is a part at the router that applies it. It is immutable.
type Compiled struct{ entries []*pooled }

// Filters goes through the filters of the part.
func (c *Compiled) Filters(yield func(*filter.Filter) bool) {
	for _, e := range c.entries {
		if !yield(e.filter) {
			return
		}
	}
}

// Bytes estimates the memory of the part, assuming that no other part shares its filters. The receiver may be nil.
func (c *Compiled) Bytes() (bytes int) {
	if c != nil {
		for _, e := range c.entries {
			bytes += e.size()
		}
	}
	return bytes
}

// Bytes estimates the memory of the filters.
func (p *Pool) Bytes() int { return p.bytes }

// Compile returns nil if the part is unreadable or empty, or would take the pool over maxBytes. In the last
// case, short is how much room it needs at least.
func (p *Pool) Compile(part []byte, maxBytes int) (c *Compiled, short int) {
	d := encoding.NewDecoder(part)
	count, body, err := d.List()
	if err != nil || d.Len() > 0 || count == 0 {
		return nil, 0
	}
	c = new(Compiled)
	before := p.bytes
	for range count {
		e := p.acquire(&body)
		if e == nil {
			break
		}
		c.entries = append(c.entries, e)
		if p.bytes > maxBytes {
			short = max(p.bytes-before, 1)
			break
		}
	}
	if len(c.entries) < count || body.Len() > 0 || short > 0 {
		p.Release(c)
		return nil, short
	}
	return c, 0
}

func (p *Pool) acquire(d *encoding.Decoder) *pooled {
	key, err := d.Raw()
	if err != nil {
		return nil
	}
	e := p.filters[string(key)]
	if e == nil {
		f, err := filter.Decode(string(key))
		if err != nil {
			return nil
		}
		if p.filters == nil {
			p.filters = map[string]*pooled{}
		}
		e = &pooled{key: string(key), filter: f}
		p.filters[e.key] = e
		p.bytes += e.size()
	}
	e.uses++
	return e
}

func (e *pooled) size() int { return len(e.key) + e.filter.Size() }

// Release undoes Compile. The part, which may be nil, stays readable.
func (p *Pool) Release(c *Compiled) {
	if c == nil {
		return
	}
	for _, e := range c.entries {
		e.uses--
		if e.uses == 0 {
			delete(p.filters, e.key)
			p.bytes -= e.size()
		}
	}
	if len(p.filters) == 0 {
		p.filters = nil // maps do not shrink
	}
}
