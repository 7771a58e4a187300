package lasting

import (
	"hash/maphash"
	"sync/atomic"

	"sluice/router/address/subscription"
	"sluice/router/base/lock"
)

// A router may lack the memory for all the named subscriptions that other routers tell it of. It must not accept the events of those
// that it omits as if they had no subscriber. So it remembers a digest of each one's topic, or of the literal beginning of its pattern.
// If there is no room even for that, every topic counts as one that may have an omitted subscription.

const (
	// maxOmitted bounds the digests of one list, and maxOmittedInAll those of all lists. A digest takes about 50 bytes.
	maxOmitted      = 1 << 15
	maxOmittedInAll = 2 * maxOmitted
)

var seed = maphash.MakeSeed()

// digest returns the digest of a key or a whole topic. That of a pattern's stem is the complement.
func digest(text string) uint64 { return maphash.String(seed, text) }

// Omissions records the topics of the named subscriptions that a router has omitted. The zero value is empty. It is safe for concurrent
// use, and takes no other lock under its own, except in its watchers.
type Omissions struct {
	any atomic.Bool

	mu         lock.RWMutex[Omissions] // guards the fields below, and those of all lists
	topics     map[uint64]int32        // the number of omitted subscriptions, by the digest of their topic or stem
	omitted    int                     // the sum of these numbers
	incomplete int                     // the lists that may omit any subscription
	watchers   map[*func(bool)]struct{}
}

// An OmissionList holds the omissions among the subscriptions that one other router has listed.
type OmissionList struct {
	all        *Omissions
	topics     map[uint64]uint64 // the digest of the topic or stem, by the digest of the key
	overflowed bool              // some omissions have no digest
	partial    bool              // see SetPartial
}

// NewList returns an empty list, which the caller must close.
func (o *Omissions) NewList() *OmissionList { return &OmissionList{all: o} }

// change calls f under the lock, and applies the result.
func (l *OmissionList) change(f func()) {
	o := l.all
	o.mu.Lock()
	defer o.mu.Unlock()
	if l.overflowed || l.partial {
		o.incomplete--
	}
	f()
	if l.overflowed || l.partial {
		o.incomplete++
	}
	if o.omitted == 0 {
		o.topics = nil // maps do not shrink
	}
	if has := o.omitted+o.incomplete > 0; o.any.Swap(has) != has {
		for w := range o.watchers {
			(*w)(has)
		}
	}
}

// Add records that the router has omitted the subscription s, which the other router has stated with this key.
func (l *OmissionList) Add(key string, s *subscription.Spec) {
	stem, exact := s.Stem()
	id, topic := digest(key), digest(stem)
	if !exact {
		topic = ^topic
	}
	l.change(func() {
		o := l.all
		if _, known := l.topics[id]; known {
			return
		}
		if len(l.topics) >= maxOmitted || o.omitted >= maxOmittedInAll {
			l.overflowed = true
			return
		}
		if l.topics == nil {
			l.topics = make(map[uint64]uint64)
		}
		if o.topics == nil {
			o.topics = make(map[uint64]int32)
		}
		l.topics[id] = topic
		o.topics[topic]++
		o.omitted++
	})
}

// Remove undoes Add, if that has been called for the key. The receiver l may be nil.
func (l *OmissionList) Remove(key string) {
	if l != nil && l.all.Any() {
		l.change(func() { l.remove(digest(key)) })
	}
}

func (l *OmissionList) remove(id uint64) {
	o := l.all
	topic, known := l.topics[id]
	if !known {
		return
	}
	delete(l.topics, id)
	o.omitted--
	o.topics[topic]--
	if o.topics[topic] == 0 {
		delete(o.topics, topic)
	}
}

// SetPartial says whether the other router has itself omitted subscriptions, and so cannot list them.
func (l *OmissionList) SetPartial(partial bool) { l.change(func() { l.partial = partial }) }

// Close empties the list. The receiver l may be nil.
func (l *OmissionList) Close() {
	if l == nil {
		return
	}
	l.change(func() {
		for id := range l.topics {
			l.remove(id)
		}
		l.topics, l.overflowed, l.partial = nil, false, false
	})
}

// Any reports whether the router has omitted any subscription. It takes no lock.
func (o *Omissions) Any() bool { return o.any.Load() }

// MayMatch reports whether an omitted subscription may match the topic.
func (o *Omissions) MayMatch(topic string) bool {
	if !o.Any() {
		return false
	}
	o.mu.RLock()
	defer o.mu.RUnlock()
	if o.incomplete > 0 || o.topics[digest(topic)] > 0 {
		return true
	}
	for end := range len(topic) + 1 {
		endsWord := end == 0 || end == len(topic) || topic[end] == '/' || topic[end] == '.'
		if endsWord && o.topics[^digest(topic[:end])] > 0 {
			return true
		}
	}
	return false
}

// Watch calls w whenever the result of Any changes, and at once if that is true, until stop is called. It must not block.
func (o *Omissions) Watch(w func(has bool)) (stop func()) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.watchers == nil {
		o.watchers = make(map[*func(bool)]struct{})
	}
	o.watchers[&w] = struct{}{}
	if o.Any() {
		w(true)
	}
	return func() {
		o.mu.Lock()
		defer o.mu.Unlock()
		delete(o.watchers, &w)
	}
}
