package election

import (
	"slices"
	"strconv"
	"strings"

	"sluice/router/internal/base/lock"
	"sluice/router/internal/base/wire"
)

// A Board has the candidacies of the other interior routers. Each is announced as wire.KeyCandidate + "RANK/KEY", where
// KEY is that of the address. The lowest rank is the oldest, and the router's ID breaks ties.
type Board struct {
	Self string // the ID of this router
	// Announce begins or ends the announcement of a key. It is called under the lock of an address.
	Announce   func(key string, on bool)
	LongestRTT func() int64 // see RTT

	mu     lock.Mutex[Board]
	others map[string][]candidate // by the key of the address
}

type candidate struct {
	router string
	rank   int64
}

// rankBits leaves room to count beyond any rank that is accepted.
const rankBits = 62

func announcement(address string, rank int64) string {
	return wire.KeyCandidate + strconv.FormatInt(rank, 10) + "/" + address
}

// Learn notes a key that another router begins or ceases to announce. If that is a candidacy, it returns the key of
// its address, and otherwise "".
func (b *Board) Learn(key, router string, on bool) (address string) {
	rest, is := strings.CutPrefix(key, wire.KeyCandidate)
	if !is {
		return ""
	}
	number, address, _ := strings.Cut(rest, "/")
	rank, err := strconv.ParseUint(number, 10, rankBits)
	if err != nil || address == "" {
		return ""
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	c := candidate{router, int64(rank)}
	list := slices.DeleteFunc(b.others[address], func(other candidate) bool { return other == c })
	if on {
		list = append(list, c)
	}
	switch {
	case len(list) == 0:
		delete(b.others, address)
	case b.others == nil:
		b.others = map[string][]candidate{address: list}
	default:
		b.others[address] = list
	}
	return address
}

// Enter announces this router's candidacy, and returns its rank. That is the time, unless the clock of a known
// candidate is ahead.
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

// Older returns the routers whose candidacies go before this router's.
func (b *Board) Older(address string, rank int64) (routers []string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, c := range b.others[address] {
		if c.rank < rank || c.rank == rank && c.router < b.Self {
			routers = append(routers, c.router)
		}
	}
	return routers
}

// RTT returns the longest round-trip time that is known in the mesh, in nanoseconds.
func (b *Board) RTT() int64 { return b.LongestRTT() }
