package traffic

import (
	"slices"
	"time"

	"sluice/links"
	"sluice/router/base/lock"
)

// Counts are the messages of an address that one router has exchanged with clients and brokers.
type Counts struct{ FromClients, ToClients, FromBrokers, ToBrokers uint64 }

// Add adds o to c.
func (c *Counts) Add(o Counts) {
	c.FromClients += o.FromClients
	c.ToClients += o.ToClients
	c.FromBrokers += o.FromBrokers
	c.ToBrokers += o.ToBrokers
}

// A Party is the kind of peer at the other end of a link.
type Party uint8

const (
	Internal Party = iota // another router, or a service of this one
	Client
	Broker
)

// Counts attributes received and sent messages to p.
func (p Party) Counts(in, out uint64) Counts {
	switch p {
	case Client:
		return Counts{FromClients: in, ToClients: out}
	case Broker:
		return Counts{FromBrokers: in, ToBrokers: out}
	}
	return Counts{}
}

// An Address is the use of an address at one router, over all its phases and routed links.
type Address struct {
	Counts
	Name, Distribution                 string
	Dynamic, Routed, Full              bool
	Senders, Receivers                 int
	BrokerSenders, BrokerReceivers     int
	Waiting, Unsettled, StuckReceivers int

	Balance      links.BalanceCounts
	LastFailure  *links.Failure // of a receiver here; nil for none
	DeadLetters  uint64         // jobs that this router has moved from the address to a dead-letter address
	RateLimited  int            // senders that wait for their turn under their user's rate limit
	StoredJobs   int            // on this router's disk
	StoredBytes  int64
	StoredFailed uint64     // stored jobs that were given up, became dead letters or were damaged
	workQueue    *WorkQueue // unexported, because public signatures lead to Address
}

// WorkQueueOf returns the description of a work queue, or nil for another address.
func WorkQueueOf(a *Address) *WorkQueue { return a.workQueue }

// SetWorkQueue sets the result of [WorkQueueOf].
func SetWorkQueue(a *Address, w *WorkQueue) { a.workQueue = w }

// A WorkQueue has the settings of a work queue at one router, and figures about its jobs there.
type WorkQueue struct {
	Paused                      int   // waiting jobs that all workers have failed, and that are not yet due for a retry
	Retrying                    int   // waiting jobs that have failed, including the paused ones
	Oldest                      int64 // when the oldest known job arrived, by clock.Now; 0 if there is none
	Retry, UnsettledTimeout     time.Duration
	DeadLetter                  string // the dead-letter address, with the prefix of the queue's tenant
	AcceptQueued, SingleActive  bool
	MessageGroups, AcceptStored bool
	DeadLettersWait             bool // jobs have been given up, and wait for room at the dead-letter address
}

// NoteArrival includes a job in Oldest.
func (w *WorkQueue) NoteArrival(arrived int64) {
	if w.Oldest == 0 || arrived < w.Oldest {
		w.Oldest = arrived
	}
}

const (
	retention  = time.Minute
	maxBytes   = 256 << 10
	entryBytes = 100 // besides the key
)

// Closed retains the counts of removed addresses and closed routed links for a while, so that
// a poller also sees clients that came and went between two polls. The zero value is ready.
type Closed struct {
	mu      lock.Mutex[Closed] // guards the fields below
	entries map[string]*entry
	bytes   int
}

type entry struct {
	Counts
	used time.Time
}

// Add retains counts under an address key, if there is room.
func (c *Closed) Add(key string, counts Counts) {
	if counts == (Counts{}) {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	e := c.entries[key]
	if e == nil {
		if c.bytes+entryBytes+len(key) > maxBytes {
			return
		}
		if c.entries == nil {
			c.entries = make(map[string]*entry)
		}
		e = new(entry)
		c.entries[key] = e
		c.bytes += entryBytes + len(key)
	}
	e.Add(counts)
	e.used = time.Now()
}

// All returns the retained counts by key.
func (c *Closed) All() map[string]Counts {
	c.mu.Lock()
	defer c.mu.Unlock()
	all := make(map[string]Counts, len(c.entries))
	for key, e := range c.entries {
		all[key] = e.Counts
	}
	return all
}

// Keep postpones the expiry of a key that is still in use, whose total would otherwise fall.
func (c *Closed) Keep(key string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if e := c.entries[key]; e != nil {
		e.used = time.Now()
	}
}

// Expire drops the keys that have been unused for the retention time. While at most half of the room is taken, it spares the
// keys for which hasOutcomes is true, so that the counts of an address last as long as its outcomes.
func (c *Closed) Expire(now time.Time, hasOutcomes func(key string) bool) {
	due, crowded := c.due(now)
	if !crowded {
		due = slices.DeleteFunc(due, hasOutcomes) // without c.mu, because it takes another lock
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, key := range due {
		if e := c.entries[key]; e != nil && e.isDue(now) {
			delete(c.entries, key)
			c.bytes -= entryBytes + len(key)
		}
	}
	if len(c.entries) == 0 {
		c.entries = nil
	}
}

// due returns the keys that have been unused for the retention time, and whether more than half of the room is taken.
func (c *Closed) due(now time.Time) (keys []string, crowded bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for key, e := range c.entries {
		if e.isDue(now) {
			keys = append(keys, key)
		}
	}
	return keys, c.bytes > maxBytes/2
}

func (e *entry) isDue(now time.Time) bool { return now.Sub(e.used) >= retention }
