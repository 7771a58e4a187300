package buffers

import "sync/atomic"

// A gathered message is one that cannot leave the router before its end has arrived. If its chunks counted in the share of its
// sender, the sender would be paused and wait for itself. They count in a separate budget instead, until they are released.
//
// The budget is half of the pool's limit, less the memory that the process uses outside the pool. The other half is left for the
// holders' shares, and the budget never includes the spare memory. One holder can take two thirds of the budget, and one group of
// holders four fifths.
//
// A full budget leaves the holders small shares. That is the operator's choice only where wholeBytes is set, so other addresses
// gather a message that is large for the pool only within the first half of the budget, less backlogReserve.

const (
	// A holder, or a group, may have this many times the budget that remains.
	holderGatherFactor = 2
	groupGatherFactor  = 4
	// A message is large for a pool if it exceeds this fraction of the limit, which is about a 64th of the router's memoryLimit,
	// and also minLargeMessage.
	largeMessageDivisor = 40
	minLargeMessage     = 1 << 20
	// backlogReserve protects small pools, in which a holder's share is only a few megabytes to begin with.
	backlogReserve = 10 << 20
	// A gathered message may pin this fraction of its size without using it (Content.Gather). Frames of the default sizes leave
	// less than that of a full chunk unused.
	unusedDivisor = 8
	// gatherWithoutLimit is the budget in bytes of a pool without a limit.
	gatherWithoutLimit = 2 << 30
)

// A gatherBudget counts the gathered chunks of a Pool, in bytes.
type gatherBudget struct {
	total  atomic.Int64
	mu     mutex[gatherBudget] // guards groups
	groups map[string]int64
}

func (b *gatherBudget) add(group string, n int64) {
	b.total.Add(n)
	if group == "" {
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.groups == nil {
		b.groups = make(map[string]int64)
	}
	b.groups[group] += n
	if b.groups[group] == 0 {
		delete(b.groups, group)
	}
}

func (b *gatherBudget) ofGroup(group string) int64 {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.groups[group]
}

// SetGroup names the tenant or user whose holders share a part of the budget for gathered messages. It must be called before
// Content.Gather is called for any message of the holder.
func (h *Holder) SetGroup(name string) {
	if h != nil {
		h.group = name
	}
}

// GatherRoom returns how many more bytes of the holder can be gathered. It is negative if the holder has too many.
func (h *Holder) GatherRoom() int64 {
	if h == nil {
		return gatherWithoutLimit
	}
	p := h.pool.orProcess()
	remaining := p.gatherLimit() - p.gathered.total.Load()
	if p.Limit() != 0 {
		remaining = min(remaining, p.Available())
	}
	room := (holderGatherFactor*remaining - h.gathered.Load()) / (holderGatherFactor + 1)
	if h.group != "" {
		room = min(room, (groupGatherFactor*remaining-p.gathered.ofGroup(h.group))/(groupGatherFactor+1))
	}
	return room
}

// DefaultGatherRoom is GatherRoom for a message of the given size to an address that does not set wholeBytes.
func (h *Holder) DefaultGatherRoom(size int64) int64 {
	room := h.GatherRoom()
	p := h.Pool().orProcess()
	if h == nil || p.Limit() == 0 || size <= max(p.Limit()/largeMessageDivisor, minLargeMessage) {
		return room
	}
	return min(room, p.gatherLimit()/2-backlogReserve-p.gathered.total.Load())
}

// gatherLimit returns the size of the budget for gathered messages.
func (p *Pool) gatherLimit() int64 {
	if p.Limit() == 0 {
		return gatherWithoutLimit
	}
	return p.Limit()/2 - p.rest.Load()
}

// countGathered moves n bytes from the holder's share to the budget for gathered messages, or back if n is negative.
func (h *Holder) countGathered(n int64) {
	h.gathered.Add(n)
	h.pool.orProcess().gathered.add(h.group, n)
	h.add(-n)
}

// A GatherProgress is what Content.Gather remembers between the calls for one message. The zero value is for the first call.
type GatherProgress struct {
	done   int   // the number of pieces before the message's last chunk
	packed int   // the number of pieces up to the last one that was packed; 0 for none
	unused int64 // bytes that the message pins without using them, in the chunks that it has left unpacked
}

// Gather moves the chunks of an incomplete message into the budget for gathered messages. No outgoing link may be reading the
// message yet, and the caller must have checked Holder.GatherRoom. All calls for the messages of one holder must be made under one
// lock.
//
// A sender that is slower than the router leaves each read buffer partly filled. Gather therefore packs pieces into full chunks
// once the message pins more than MaxChunk and an eighth of its size without using it. Smaller messages are never copied here.
func (c *Content) Gather(progress *GatherProgress) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for progress.done < len(c.pieces) {
		chunk := c.pieces[progress.done].s.c
		chunk.markGathered()
		end, unused := progress.done, int64(len(chunk.b))
		for end < len(c.pieces) && c.pieces[end].s.c == chunk {
			unused -= int64(c.pieces[end].s.Len())
			end++
		}
		if end == len(c.pieces) {
			return // the next piece may arrive in the same chunk
		}
		if progress.unused+unused <= MaxChunk+c.bytes/unusedDivisor {
			progress.unused += unused
			progress.done = end
		}
		for progress.done < end {
			c.packNext(progress)
		}
	}
}

// packNext copies the next piece behind the piece that was packed last. It never splits or joins pieces, because each is known to
// fit into one frame. The caller holds c.mu.
func (c *Content) packNext(progress *GatherProgress) {
	from := &c.pieces[progress.done].s
	var last Slice
	if progress.packed > 0 {
		last = c.pieces[progress.packed-1].s
	}
	if last.c != nil && len(last.c.b)-int(last.end) >= from.Len() {
		last.Retain(1)
	} else {
		last = GetChunk(from.c.holder, max(MaxChunk, from.Len())).Slice(0, 0)
		last.c.markGathered()
	}
	start := int(last.end)
	to := last.c.Slice(start, start+copy(last.c.b[start:], from.Bytes()))
	from.Release()
	*from = to
	progress.done++
	progress.packed = progress.done
}

// markGathered moves the chunk from its holder's share to the budget for gathered messages, where it counts until it is released.
func (c *Chunk) markGathered() {
	if c.holder != nil && !c.gathered {
		c.gathered = true
		c.holder.countGathered(int64(len(c.b)))
	}
}
