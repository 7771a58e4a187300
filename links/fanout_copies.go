package links

import (
	"sync"

	"sluice/amqp/transport"
)

// This file allocates and recycles the Copy objects (outgoing deliveries) of a complete message that has been split into
// shares, one for each destination (fanout.go). There are three kinds of copies:
//
//   - An unlisted copy belongs to a delivery that was already settled when the copy was made. It is not listed in
//     Delivery.copies, and is recycled as soon as it ends.
//   - A copy of an unsettled delivery is listed in Delivery.copies, so that it can be notified if the sender settles. In a
//     narrow fan-out (fewer than wideFanOut shares) it stays listed until the delivery ends.
//   - In a wide fan-out of a single message, each copy is charged to the sender's connection separately, and a listed copy
//     is normally removed from the list and recycled as soon as it ends.
//
// Delivery.copies is guarded by Delivery.mu, except in newShareCopy, which explains why, and in recycleCopies, which runs
// when no other reference to the delivery is left.

// A copyStock holds the unused copies of one narrow fan-out, so that the delivery accesses a sync.Pool once instead of once
// for each copy. While it belongs to a delivery, it is guarded by the lock of the delivery's address.
type copyStock struct{ free []*Copy }

var stockPool = sync.Pool{New: func() any { return new(copyStock) }}

// newShareCopy returns an empty copy for a share of a complete message. If needsListing is true, the caller must pass the copy
// to listCopy after filling it in. The caller holds the lock of the address that binds the share, and the lock of by unless
// that is nil.
func (d *Delivery) newShareCopy(by *transport.Conn) (c *Copy, needsListing bool) {
	// Every other reader of d.copies holds the lock of the sender's connection or the lock of d.address, the delivery's only
	// address. A caller that holds both can therefore append to the list without d.mu.
	alone := d.address != nil && by != nil && by == d.session.Conn()
	wide, unlisted := d.n == 1 && d.wide(), d.Settled()
	if alone && (wide || len(d.copies) == 0) {
		d.from.countCopies(d, by)
	}
	if d.address != nil && !wide && !unlisted { // the lock of d.address guards the stock
		c = d.takeFromStock()
		if alone {
			d.copies = append(d.copies, c)
		}
		return c, !alone
	}
	c = copyPool.Get().(*Copy)
	c.wide = wide
	c.unlisted = unlisted
	if wide {
		d.from.holder().Charge(copyBytes)
	}
	return c, !unlisted
}

// listCopy adds c to d.copies, and records its index for unlistCopy.
func (d *Delivery) listCopy(c *Copy) {
	d.mu.Lock()
	defer d.mu.Unlock()
	c.slot = int32(len(d.copies))
	d.copies = append(d.copies, c)
}

// takeFromStock returns an empty copy from the delivery's stock, or from copyPool if the stock is empty.
func (d *Delivery) takeFromStock() *Copy {
	if d.stock == nil {
		d.stock = stockPool.Get().(*copyStock)
		if free := d.stock.free; len(free) > d.Shares() { // the sender is charged for only one copy per share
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

// recycleCopies recycles all listed copies and the stock. It is called when the last reference to the delivery is released.
func (d *Delivery) recycleCopies() {
	for i, c := range d.copies {
		d.copies[i] = nil
		if c == &d.firstCopy {
			continue
		}
		*c = (Copy{})
		if d.stock != nil {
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

// free recycles the copy of a share when that copy has ended. Listed copies of a narrow fan-out are left for recycleCopies,
// which saves taking d.mu for each of them.
func (d *Delivery) free(c *Copy) {
	if c.wide {
		d.from.holder().Charge(-copyBytes)
	}
	if c.unlisted || (c.wide && d.unlistCopy(c)) {
		*c = Copy{}
		copyPool.Put(c)
	}
}

// unlistCopy removes c from d.copies, and reports whether it has done so. It leaves c in the list if a settlement by the
// sender has been posted to the copies, because an event in a connection's inbox may still refer to c.
func (d *Delivery) unlistCopy(c *Copy) bool {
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
