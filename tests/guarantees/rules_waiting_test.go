package guarantees

import (
	"time"

	"sluice/amqp/messaging"
	"sluice/buffers"
)

// The rules in this file run at each of the places.

// A ttl runs out during the wait, also behind messages without one (delivery.md#failure-handling).
func waitingTTL(f *fixture) {
	const ttl = 300 * time.Millisecond
	s := f.beginWait(1)[0]
	first := f.send(s, 5, 100, traits{})
	expiring := f.send(s, 10, 100, traits{ttl: ttl})
	last := f.send(s, 5, 100, traits{ttl: time.Hour})
	f.sleep(ttl + sweepInterval)
	f.wantOutcomes(expiring, f.missedOutcome())
	f.wantDropped(expiring.count)
	f.endWait()
	f.wantArrived(first, last)
	f.wantOutcomes(last, messaging.StateAccepted)
	f.wantDropped(expiring.count)
}

// The memory of an aborted message is freed during the wait, and the messages around it arrive.
func waitingAbort(f *fixture) {
	const part = 140 << 10 // enough to be streamed
	senders := f.beginWait(5)
	s := senders[0]
	first := f.send(s, 5, 100, traits{})
	f.baseMemory = buffers.InUse()
	before := f.undelivered()
	for _, departing := range senders[1:] {
		f.halfSend(departing, part)
	}
	// These end their links, since an abort frame would wait behind the paused stream.
	senders[1].close()
	for _, departing := range senders[2:] {
		departing.detach()
	}
	f.sleep(tick)
	if left := f.undelivered() - before; left > 0 {
		f.Errorf("%d bytes of aborted messages still wait", left)
	}
	for _, departing := range senders[2:] {
		departing.close() // which frees the read buffer
	}
	f.sleep(sweepInterval)
	f.wantMemoryBelow(int64(len(f.routers)) * part) // the read buffers between routers have grown
	f.halfSend(s, part)
	s.abortDelivery()
	s.stallAt = 0
	last := f.send(s, 5, 100, traits{})
	f.endWait()
	f.wantArrived(first, last)
	f.wantOutcomes(last, messaging.StateAccepted)
}

// undelivered is how many bytes the senders' links have waiting in their router, also after they have ended.
func (f *fixture) undelivered() (bytes int64) {
	f.unlocked(func() {
		for i := range f.near.router.Incomings() {
			bytes += f.near.router.Incoming(i).Undelivered()
		}
	})
	return bytes
}

// Messages keep their order whatever their sizes, and later ones do not overtake those that wait (delivery.md#order).
func waitingOrder(f *fixture) {
	senders := f.beginWait(2)
	var all []batch
	for _, bytes := range []int{100, 20_000, 100} {
		for _, s := range senders {
			all = append(all, f.send(s, 2, bytes, traits{}))
		}
	}
	all = append(all, f.send(senders[0], 1, streamed.bytes, traits{}), f.send(senders[0], 2, 100, traits{}))
	f.sleep(sweepInterval)
	f.endWait()
	for range 15 { // until a broker's link has been retried
		all = append(all, f.offer(senders[0], 1, 100, traits{}), f.send(senders[1], 1, 100, traits{}))
	}
	f.wantArrived(all...)
	for _, b := range all {
		f.wantOutcomes(b, messaging.StateAccepted)
	}
	f.wantDropped(0)
}

// Messages outlast their sender, however it leaves (delivery.md#failure-handling).
func waitingDeparted(f *fixture) {
	senders := f.beginWait(3)
	var all []batch
	for _, s := range senders {
		all = append(all, f.send(s, 10, 100, traits{}), f.send(s, 1, 20_000, traits{}))
	}
	senders[0].close()
	senders[1].conn.close()
	senders[2].conn.abort()
	f.sleep(2 * sweepInterval)
	f.endWait()
	f.wantArrived(all...)
	f.wantDropped(0)
}

// What departed senders leave limits the credit of new ones until it is delivered, long before memory is short
// (limits.md#senders-that-leave).
func waitingCharged(f *fixture) {
	const each, size = 4, 50_000
	const free = 8 << 20 // a quota, and so the most that a user may leave at one router, is a quarter of it
	s := f.beginWait(1)[0]
	f.near.router.LeaveFree(free)
	var all []batch
	for {
		all = append(all, f.send(s, each, size, traits{}))
		s.close()
		f.sleep(tick)
		s = f.sender(f.near, f.senderTarget())
		f.sleep(tick)
		if s.credit() <= 1 {
			break
		}
		if left := len(all) * each * size; left > free/4*(f.path.hops()+1)+f.multicastWindow() {
			f.Fatalf("a new sender has %d credits, although others have left %d KiB", s.credit(), left>>10)
		}
		f.sendCostly(s)
	}
	if f.anonymous && s.credit() == 0 {
		f.Error("a new anonymous sender has no credit for other addresses")
	}
	f.endWait()
	f.wantArrived(all...)
	f.wantDropped(0)
	if next := f.newSender(); next.credit() <= 1 {
		f.Error("new senders are still limited")
	}
}

// wantDropped checks the routers' drop counters after n messages have not arrived. They count only those whose sender
// takes no notice (problems.md#dropped-messages).
func (f *fixture) wantDropped(n int) {
	f.Helper()
	if f.reader != nil && len(f.reader.received) != n {
		f.Errorf("%d messages are dead letters, want %d", len(f.reader.received), n)
	}
	if !f.presettled && !f.jms || f.reader != nil {
		n = 0
	}
	if got := f.tally().dropped; got != n {
		f.Errorf("%d messages are counted as dropped, want %d: %v", got, n, f.drops())
	}
}
