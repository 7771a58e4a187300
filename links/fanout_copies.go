package links

import (
	"sync"

	"sluice/amqp/transport"
)

// Where the copies of shares come from, and how long they stay. A copy is listed in Delivery.copies if it has
// to hear when the sender settles. Other copies are loose, and are recycled as soon as they are over.

// A copyStock has the unused copies of one narrow fan-out. It costs one visit to a pool instead of one
// for each copy.
type copyStock struct{ free []*Copy }

var stockPool = sync.Pool{New: func() any { return new(copyStock) }}

// shareCopy returns an empty copy for a share of a complete message. With unlisted, the caller lists it
// once it is filled in.
func (d *Delivery) shareCopy(by *transport.Conn) (c *Copy, unlisted bool) {
	// All others who read the list hold the lock of the sender's connection, or that of the only address.
	alone := d.address != nil && by != nil && by == d.session.Conn()
	wide, loose := d.n == 1 && d.wide(), d.Settled()
	if alone && (wide || len(d.copies) == 0) {
		d.from.countCopies(d, by)
	}
	if d.address != nil && !wide && !loose { // its lock guards the stock
		if c = d.fromStock(); alone {
			d.copies = append(d.copies, c)
		}
		return c, !alone
	}
	c = copyPool.Get().(*Copy)
	if c.wide, c.loose = wide, loose; wide {
		d.from.holder().Charge(copyBytes)
	}
	return c, !loose
}

func (d *Delivery) list(c *Copy) {
	d.mu.Lock()
	defer d.mu.Unlock()
	c.slot, d.copies = int32(len(d.copies)), append(d.copies, c)
}

func (d *Delivery) fromStock() *Copy {
	if d.stock == nil {
		d.stock = stockPool.Get().(*copyStock)
		if free := d.stock.free; len(free) > d.Shares() { // the sender is not charged for more
			clear(free[d.Shares():])
			d.stock.free = free[:d.Shares()]
		}
	}
	free := d.stock.free
	if len(free) == 0 {
		return copyPool.Get().(*Copy)
	}
	c := free[len(free)-1]
	free[len(free)-1], d.stock.free = nil, free[:len(free)-1]
	return c
}

// recycleCopies is for the end of the delivery.
func (d *Delivery) recycleCopies() {
	for i, c := range d.copies {
		d.copies[i] = nil
		if c == &d.one {
			continue
		}
		if *c = (Copy{}); d.stock != nil {
			d.stock.free = append(d.stock.free, c)
		} else {
			copyPool.Put(c)
		}
	}
	d.copies = d.copies[:0]
	if d.stock != nil {
		stockPool.Put(d.stock)
		d.stock = nil
	}
}

// free recycles a copy of a share that is over. Those of a narrow fan-out that are listed stay until
// the delivery ends, which saves a lock.
func (d *Delivery) free(c *Copy) {
	if c.wide {
		d.from.holder().Charge(-copyBytes)
	}
	if c.loose || c.wide && d.unlist(c) {
		*c = Copy{}
		copyPool.Put(c)
	}
}

func (d *Delivery) unlist(c *Copy) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.posted {
		return false
	}
	n := len(d.copies) - 1
	last := d.copies[n]
	d.copies[c.slot], last.slot = last, c.slot
	d.copies[n], d.copies = nil, d.copies[:n]
	return true
}
