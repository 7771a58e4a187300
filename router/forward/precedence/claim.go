package precedence

import (
	"fmt"
	"hash/crc32"
	"math"
	"strconv"
	"strings"

	"sluice/links"
	"sluice/router/wire"
)

// Groups is a set of message groups, with one bit for all the groups whose IDs have the same hash. A few failing jobs therefore delay
// only a small part of the other groups, but a backlog with hundreds of groups claims them all.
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
	// Rank is the lowest rank of those jobs. That is about the time at which their first router began to stop (links.Job.Rank).
	Rank int64
	// Stopping says that the router is shutting down. Otherwise it has taken the jobs over.
	Stopping bool
	// Stalled says that the router knows no worker for the jobs, or that its workers do not finish them.
	Stalled bool
}

// Precedes reports whether jobs of the given rank have to wait for those of c, at a router that stops or does not. The ranks are equal
// while a stopping router hands its jobs over. A stopping router does not wait for another one, since neither can take the other's jobs.
func (c Claim) Precedes(rank int64, stops bool) bool {
	if stops && c.Stopping {
		return false
	}
	return c.Rank < rank || (c.Rank == rank && c.Stopping)
}

// Covers reports whether each job that waits for other also waits for c.
func (c Claim) Covers(other Claim) bool {
	return other.Groups&^c.Groups == 0 && c.Rank <= other.Rank && c.Stopping == other.Stopping
}

// Sum returns one claim that stands for all the given ones, and has the highest of their ranks.
func Sum(claims []Claim) Claim {
	if len(claims) == 0 {
		return Claim{}
	}
	sum := claims[0]
	for _, c := range claims[1:] {
		sum = Claim{Groups: sum.Groups | c.Groups, Rank: max(sum.Rank, c.Rank), Stopping: sum.Stopping && c.Stopping, Stalled: sum.Stalled && c.Stalled}
	}
	return sum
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
	if rankErr != nil || groupsErr != nil || flagsErr != nil || address == "" || rank > links.MaxRank {
		return "", Claim{}
	}
	return address, Claim{Groups: Groups(groups), Rank: int64(rank), Stopping: flags&flagStopping != 0, Stalled: flags&flagStalled != 0}
}
