package forward

import (
	"bytes"
	"hash/maphash"
)

// A nameCache remembers for the length of one batch what the names in its messages lead to. So each is resolved once,
// and nothing has to be invalidated when addresses, subscriptions or rules change.
type nameCache struct {
	slots   [4096]uint16 // indexes of entries, by hash; they may be stale
	entries []resolvedName

	// The memory of the entries' slices.
	text        []byte
	subscribers []*subscriber
}

// A resolvedName is valid until the next call of find.
type resolvedName struct {
	name  []byte
	phase byte
	to    *Address // nil until it has been found

	// For a topic without links whose messages all go the same ways.
	topic       string // empty until it has been matched
	subscribers []*subscriber
}

// maxCachedSubscribers bounds the memory of a nameCache.
const maxCachedSubscribers = 4096

var nameSeed = maphash.MakeSeed()

// find returns the entry of a name, which may be a new one.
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

// setMatch remembers the subscriptions to the topic of e, if there is room.
func (c *nameCache) setMatch(e *resolvedName, topic string, subscribers []*subscriber) {
	if start := len(c.subscribers); start+len(subscribers) <= maxCachedSubscribers {
		c.subscribers = append(c.subscribers, subscribers...)
		e.topic, e.subscribers = topic, c.subscribers[start:]
	}
}

func (c *nameCache) reset() {
	clear(c.entries)
	clear(c.subscribers)
	c.entries, c.text, c.subscribers = c.entries[:0], c.text[:0], c.subscribers[:0]
}
