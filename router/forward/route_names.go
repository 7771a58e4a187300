package forward

import (
	"bytes"
	"hash/maphash"
)

// A nameCache caches the results of address lookups and subscription matches while a batchRouter routes one batch of an
// anonymous link, so that a name which many messages have is normally resolved once. The cache is reset after each batch,
// and therefore needs no invalidation when addresses, subscriptions or rules change. It belongs to its batchRouter, and has
// no lock.
type nameCache struct {
	// slots maps the hash of a name to an index into entries. Slots are not cleared by reset, and names may collide, so find
	// checks the entry. After a collision, the displaced name is resolved again.
	slots   [4096]uint16
	entries []resolvedName

	// These are the backing arrays for the name and subscribers slices of the entries.
	text        []byte
	subscribers []*subscriber
}

// A resolvedName is the cache entry for one name and phase. A pointer to it is valid until the next call of find.
type resolvedName struct {
	name  []byte
	phase byte
	to    *Address // nil until a lookup has found the address

	// These fields are set only for a topic without links, and only if no filter of a shared subscription has to be applied,
	// so that all its messages go to the same subscriptions. The topic is empty until setMatch has stored a result.
	topic       string
	subscribers []*subscriber
}

// maxCachedSubscribers limits the total length of the subscriber lists in a nameCache, and thereby its memory.
const maxCachedSubscribers = 4096

var nameSeed = maphash.MakeSeed()

// find returns the entry for a name and phase. If there is none, it adds an unresolved entry for the caller to fill in.
func (c *nameCache) find(name []byte, phase byte) *resolvedName {
	slot := &c.slots[maphash.Bytes(nameSeed, name)%uint64(len(c.slots))]
	if i := int(*slot); i < len(c.entries) {
		if e := &c.entries[i]; e.phase == phase && bytes.Equal(e.name, name) {
			return e
		}
	}
	*slot = uint16(len(c.entries))
	c.text = append(c.text, name...)
	c.entries = append(c.entries, resolvedName{name: c.text[len(c.text)-len(name):], phase: phase})
	return &c.entries[len(c.entries)-1]
}

// setMatch stores in e the name of its topic and the matching subscriptions, unless that would exceed maxCachedSubscribers.
func (c *nameCache) setMatch(e *resolvedName, topic string, subscribers []*subscriber) {
	if start := len(c.subscribers); start+len(subscribers) <= maxCachedSubscribers {
		c.subscribers = append(c.subscribers, subscribers...)
		e.topic = topic
		e.subscribers = c.subscribers[start:]
	}
}

func (c *nameCache) reset() {
	clear(c.entries)
	clear(c.subscribers)
	c.entries = c.entries[:0]
	c.text = c.text[:0]
	c.subscribers = c.subscribers[:0]
}
