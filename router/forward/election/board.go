package election

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"time"

	"sluice/router/base/lock"
	"sluice/router/wire"
)

// A Board records which other interior routers are candidates in the election for each address. A candidacy is announced as
// wire.KeyCandidate + "RANK/KEY", where KEY is the key of the address. The lowest rank is the oldest, and the router's ID
// breaks ties.
type Board struct {
	Self string // the ID of this router
	// Announce begins or ends the announcement of a key. It is called under the lock of an address.
	Announce   func(key string, on bool)
	LongestRTT func() int64 // returns the longest known round-trip time in the mesh, in nanoseconds
	Routers    func() int   // returns the number of other interior routers
	// Joining, if not nil, reports whether the router has just started and cannot know the other candidacies yet.
	Joining func() bool

	mu     lock.Mutex[Board]      // guards the field below
	others map[string][]candidate // by the key of the address; oldest first
}

type candidate struct {
	router string
	rank   int64
}

// Unreachable stands for a router that may have a candidacy, and to which there is no path now.
const Unreachable = ""

// dispatcherMark precedes the key of an address in the election of its dispatcher. No key begins with it.
const dispatcherMark = "*"

// DispatcherKey returns what takes the place of an address's key in the election of the router that dispatches its message groups.
// That election is separate, because routers may disagree on whether the address has singleActive or messageGroups.
func DispatcherKey(address string) string { return dispatcherMark + address }

// rankBits leaves room to count beyond any rank that is accepted.
const rankBits = 62

func announcement(address string, rank int64) string {
	return wire.KeyCandidate + strconv.FormatInt(rank, 10) + "/" + address
}

// parse undoes announcement. The address is "" for any other key.
func parse(key string) (address string, rank int64) {
	rest, is := strings.CutPrefix(key, wire.KeyCandidate)
	if !is {
		return "", 0
	}
	number, address, _ := strings.Cut(rest, "/")
	n, err := strconv.ParseUint(number, 10, rankBits)
	if err != nil {
		return "", 0
	}
	return address, int64(n)
}

// Knows reports whether key has been learnt as that router's candidacy for a single active receiver.
func (b *Board) Knows(key, router string) bool {
	address, rank := parse(key)
	if strings.HasPrefix(address, dispatcherMark) {
		return false
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	return slices.Contains(b.others[address], candidate{router, rank})
}

// Learn notes a key that another router begins or ceases to announce. If that is a candidacy, it returns the key of
// its address, and otherwise "".
func (b *Board) Learn(key, router string, on bool) (address string) {
	address, rank := parse(key)
	if address == "" {
		return ""
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	c := candidate{router, rank}
	list := slices.DeleteFunc(b.others[address], func(other candidate) bool { return other == c })
	if on {
		list = append(list, c)
		slices.SortFunc(list, func(x, y candidate) int { return cmp.Or(cmp.Compare(x.rank, y.rank), cmp.Compare(x.router, y.router)) })
	}
	switch {
	case len(list) == 0:
		delete(b.others, address)
	case b.others == nil:
		b.others = map[string][]candidate{address: list}
	default:
		b.others[address] = list
	}
	return strings.TrimPrefix(address, dispatcherMark)
}

// Enter announces this router as a candidate for an address, and returns its rank. The rank is the time now, or higher than
// the rank of every known candidate if one of their clocks is ahead.
func (b *Board) Enter(address string, now int64) (rank int64) {
	rank = now
	b.mu.Lock()
	for _, c := range b.others[address] {
		rank = max(rank, c.rank+1)
	}
	b.mu.Unlock()
	b.Announce(announcement(address, rank), true)
	return rank
}

// Leave undoes Enter.
func (b *Board) Leave(address string, rank int64) { b.Announce(announcement(address, rank), false) }

// Older returns the routers whose candidacies go before this router's, oldest first.
func (b *Board) Older(address string, rank int64) (routers []string) {
	if b.Joining != nil && b.Joining() {
		routers = append(routers, Unreachable)
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, c := range b.others[address] {
		if c.rank < rank || (c.rank == rank && c.router < b.Self) {
			routers = append(routers, c.router)
		}
	}
	return routers
}

// RTT returns the longest round-trip time that is known in the mesh, in nanoseconds.
func (b *Board) RTT() int64 { return b.LongestRTT() }

// In a mesh of largeMesh routers or more, a candidate waits delayPerRouter for each of them before it asks them all whether it may lead.
const (
	largeMesh      = 16
	delayPerRouter = time.Millisecond
)

// SurveyDelay returns how long a new candidate waits before it asks the other routers, in nanoseconds. In a large mesh that spares them
// the questions of receivers that stay only for a moment.
func (b *Board) SurveyDelay() int64 {
	routers := b.Routers()
	if routers < largeMesh {
		return 0
	}
	return int64(min(time.Duration(routers)*delayPerRouter, Settling))
}
