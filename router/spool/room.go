package spool

import "sluice/router/base/lock"

// This file divides the disk. A queue may grow to a multiple of the room that is left, so that an absent queue gets most of the spool
// and still leaves some for the next. The queues of a tenant divide the tenant's share by the same rule.

const (
	// greed is how many times larger than the remaining room a share may grow.
	greed = 4
	// One part in reserveDivisor does not count as such room. It is for the shares that have less than one part in smallDivisor.
	reserveDivisor = 8
	smallDivisor   = 128

	// The spool leaves one part in freeDivisor of its file system to others, but at most maxFreeBytes.
	freeDivisor  = 20
	maxFreeBytes = 256 << 20
)

// A room counts the bytes of all files of the spool.
type room struct {
	limit int64 // constant

	mu       lock.Mutex[room] // guards the fields below, and all shares
	capacity int64            // the most that used may be, by the limit and the free space
	used     int64
	tenants  map[string]int64 // the bytes of each tenant that has any
}

// A share is the part of one queue.
type share struct {
	tenant string // empty for none
	used   int64
}

// allowance returns by how many bytes a share may grow, given the capacity and use of the whole that it is part of. An idle share,
// which holds no job, may take all the room.
func allowance(capacity, used, own int64, idle bool) int64 {
	left := max(capacity-used, 0)
	if idle {
		return left
	}
	fair := (greed*(left-capacity/reserveDivisor) - own) / (greed + 1)
	return min(max(fair, capacity/smallDivisor-own, 0), left)
}

// take adds between least and most bytes to a share, and returns how many. It returns 0 if the share may not grow by least.
func (r *room) take(s *share, least, most int64, idle bool) int64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	capacity, used := r.capacity, r.used
	if s.tenant != "" {
		used = r.tenants[s.tenant]
		capacity = used + allowance(r.capacity, r.used, used, idle && used == s.used)
	}
	n := min(allowance(capacity, used, s.used, idle), max(least, most))
	if n < least {
		return 0
	}
	r.addLocked(s, n)
	return n
}

// add changes a share without asking whether there is room.
func (r *room) add(s *share, n int64) {
	if n != 0 {
		r.mu.Lock()
		defer r.mu.Unlock()
		r.addLocked(s, n)
	}
}

func (r *room) addLocked(s *share, n int64) {
	r.used += n
	s.used += n
	if s.tenant == "" {
		return
	}
	r.tenants[s.tenant] += n
	if r.tenants[s.tenant] == 0 {
		delete(r.tenants, s.tenant)
	}
}

// setTenant makes a share part of that of a tenant.
func (r *room) setTenant(s *share, tenant string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	used := s.used
	r.addLocked(s, -used)
	s.tenant = tenant
	r.addLocked(s, used)
}

// setSpace applies the present state of the file system.
func (r *room) setSpace(free, total int64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.capacity = min(r.limit, r.used+free-min(total/freeDivisor, maxFreeBytes))
}

func (r *room) usage() (used, capacity int64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.used, max(r.capacity, 0)
}
