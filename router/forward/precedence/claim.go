package precedence

import (
	"fmt"
	"hash/crc32"
	"math"
	"strconv"
	"strings"

	"sluice/router/wire"
)

// Groups is a set of message groups, with one bit for all the groups whose IDs have the same hash. A failing job therefore delays only a
// small part of the other groups.
type Groups uint64

// All also stands for the jobs of a queue with singleActive.
const All = Groups(math.MaxUint64)

// HashedBytes is how much of a group-id counts. All routers must agree on it, and on the hash.
const HashedBytes = 100

// GroupOf returns the set that has the group with this ID. It is empty for a job without a group.
func GroupOf(id []byte) Groups {
	if len(id) == 0 {
		return 0
	}
	return 1 << (crc32.ChecksumIEEE(id[:min(len(id), HashedBytes)]) % 64)
}

// A Claim says that a router has unfinished jobs which precede the later jobs of their groups. One without groups claims nothing.
type Claim struct {
	Groups Groups
	// Rank is when the backlog was first claimed, by the clock of the router that did so. An older backlog goes before a newer one.
	Rank int64
	// Stopping says that the router is shutting down. Otherwise it has taken the jobs over.
	Stopping bool
	// Stalled says that the router knows no worker for the jobs, or that its workers do not finish them.
	Stalled bool
}

// Precedes reports whether the jobs of the backlog with the claim own have to wait for those of c. Backlogs have the same rank while a
// stopping router hands its jobs over. A stopping router does not wait for another one, since neither can take the jobs of the other.
func (c Claim) Precedes(own Claim) bool {
	if own.Stopping && c.Stopping {
		return false
	}
	return c.Rank < own.Rank || (c.Rank == own.Rank && c.Stopping)
}

// plus returns the sum of two claims, which has no rank.
func (c Claim) plus(other Claim) Claim {
	if c.Groups == 0 {
		c.Stopping, c.Stalled = true, true
	}
	return Claim{Groups: c.Groups | other.Groups, Stopping: c.Stopping && other.Stopping, Stalled: c.Stalled && other.Stalled}
}

const (
	// mark follows the rank. In a candidacy, the key of an address follows instead, and none begins like this.
	mark = "/^"

	flagStopping = 1
	flagStalled  = 2
)

// Key returns the key that announces c for the address with the given key.
func (c Claim) Key(address string) string {
	flags := 0
	if c.Stopping {
		flags |= flagStopping
	}
	if c.Stalled {
		flags |= flagStalled
	}
	return fmt.Sprintf("%s%d%s%x.%x/%s", wire.KeyCandidate, c.Rank, mark, uint64(c.Groups), flags, address)
}

// ParseKey undoes Claim.Key. The address is empty for any other key.
func ParseKey(key string) (address string, c Claim) {
	rest, isCandidacy := strings.CutPrefix(key, wire.KeyCandidate)
	rankText, rest, isClaim := strings.Cut(rest, mark)
	if !isCandidacy || !isClaim {
		return "", Claim{}
	}
	groupsText, rest, _ := strings.Cut(rest, ".")
	flagsText, address, _ := strings.Cut(rest, "/")
	rank, rankErr := strconv.ParseUint(rankText, 10, 63)
	groups, groupsErr := strconv.ParseUint(groupsText, 16, 64)
	flags, flagsErr := strconv.ParseUint(flagsText, 16, 64)
	if rankErr != nil || groupsErr != nil || flagsErr != nil || address == "" {
		return "", Claim{}
	}
	return address, Claim{Groups: Groups(groups), Rank: int64(rank), Stopping: flags&flagStopping != 0, Stalled: flags&flagStalled != 0}
}
