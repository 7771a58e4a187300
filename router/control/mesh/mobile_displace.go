package mesh

import (
	"cmp"
	"slices"
	"time"

	"sluice/router/forward/quota"
)

// A key for which there is no memory may displace other keys, which are then left out like any key that did not fit. It
// frees only as much as it needs, so a shortage that has another cause does not empty the table.

const (
	// heavierBy is the factor by which a router's memory use must exceed another's before its keys give way to that router's
	// keys without senders. A factor above one keeps two routers from displacing each other in turn.
	heavierBy = 2

	// maxExamined is how many keys of each router one search looks at. It starts at a random one.
	maxExamined = 1024

	// crowdedPause is how long to wait before a list is fetched again for a key with senders that could displace nothing.
	crowdedPause = 5 * time.Second
)

// failedSearches records which kinds of search for keys to displace have failed, so that they are not repeated for the other
// keys of the same message.
type failedSearches struct{ heavier, unused, awake bool }

// makeRoom tries to charge a key of r that does not fit in the usual way, by displacing other keys or by using the reserve.
func (e *Engine) makeRoom(r *router, key string, failed *failedSearches) (kept string, fits bool) {
	if e.useOf(key) != quota.HasSenders {
		return e.displace(r, key, heavierBy*e.budget.Held(r.id), quota.Unused, &failed.heavier)
	}
	if kept, fits = e.displace(r, key, 0, quota.Unused, &failed.unused); fits {
		return kept, true
	}
	if kept, fits = e.budget.Take(r.id, key, true); fits {
		return kept, true
	}
	if kept, fits = e.displace(r, key, 0, quota.Awake, &failed.awake); !fits {
		r.mobile.wanted, r.mobile.refetch.due = true, e.now.Add(crowdedPause)
	}
	return kept, fits
}

// displace charges a key of r in the place of keys with at most the given use. They are taken from the routers that hold
// more than floor, the heaviest first.
func (e *Engine) displace(r *router, key string, floor int64, use quota.Use, failed *bool) (kept string, fits bool) {
	if *failed {
		return "", false
	}
	victims := e.findVictims(key, floor, use)
	*failed = victims == nil
	if *failed {
		return "", false
	}
	for _, v := range victims {
		a := &v.router.mobile
		treatment := a.keys[v.key]
		e.removeKey(v.router, v.key)
		e.remember(v.router, v.key, treatment)
		a.missing, a.limit, a.noMemory = a.missing+1, e.budget.Limit(), true
	}
	return e.budget.Put(r.id, key), true
}

type victim struct {
	router *router
	key    string
}

// findVictims returns keys that together cost as much as key; nil if it finds too few.
func (e *Engine) findVictims(key string, floor int64, use quota.Use) (victims []victim) {
	var heavy []*router
	for _, r := range e.sorted {
		if e.budget.Held(r.id) > floor {
			heavy = append(heavy, r)
		}
	}
	if heavy == nil {
		return nil // return before Cost compiles a filter to find its size
	}
	slices.SortStableFunc(heavy, func(a, b *router) int { return cmp.Compare(e.budget.Held(b.id), e.budget.Held(a.id)) })
	need := e.budget.Cost(key)
	for _, r := range heavy {
		left := maxExamined
		spare := e.budget.Held(r.id) - floor
		for other, treatment := range r.mobile.keys {
			left--
			if left < 0 {
				break
			}
			if treatment == TreatmentFlood || e.useOf(other) > use {
				continue
			}
			cost := e.budget.Cost(other)
			if spare -= cost; spare < 0 {
				break
			}
			victims = append(victims, victim{r, other})
			if need -= cost; need <= 0 {
				return victims
			}
		}
	}
	return nil
}
