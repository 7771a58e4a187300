package network

import "sluice/buffers"

// fit bounds the filters of other routers to a quarter of the memory, if that is limited.
func (s *summaries) fit(memory *buffers.Pool) {
	s.maxCompiled = maxCompiledBytes
	if memory.Limit() > 0 {
		s.maxCompiled = int(min(memory.Limit()/4, maxCompiledBytes))
	}
}

// summaryCharges count the compiled filters of other routers as memory of the connections that lead there. They
// are reserved, because holding back that connection's messages would not free them.
type summaryCharges struct {
	byRouter map[string]int // the bytes of each router's parts; a filter counts for each part that has it
	sum      int
	reserved map[*buffers.Holder]int64
}

func (c *summaryCharges) count(router string, bytes int) {
	if c.byRouter == nil {
		c.byRouter = make(map[string]int)
	}
	c.sum += bytes
	c.byRouter[router] += bytes
	if c.byRouter[router] == 0 {
		delete(c.byRouter, router)
	}
}

// update divides the bytes of the pool among the routers.
func (c *summaryCharges) update(bytes int, holderOf func(router string) *buffers.Holder) {
	if len(c.byRouter)+len(c.reserved) == 0 {
		return
	}
	next := make(map[*buffers.Holder]int64)
	for router, own := range c.byRouter {
		next[holderOf(router)] += int64(bytes) * int64(own) / int64(c.sum)
	}
	for h, n := range next {
		h.Reserve(n - c.reserved[h])
		delete(c.reserved, h)
	}
	for h, n := range c.reserved {
		h.Reserve(-n)
	}
	c.reserved = next
}

// holderOf returns the memory quota (Holder) of a connection by which a router is reached, or nil if there is none.
func (n *Network) holderOf(router string) *buffers.Holder {
	if n.routes == nil {
		return nil
	}
	if route := n.routes.Lookup(router); route != nil {
		for _, id := range route.Links {
			if p := n.trunks[id]; p != nil {
				return p.trunk.Way().Conn.Holder()
			}
		}
	}
	return nil
}
