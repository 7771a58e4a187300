package links

import (
	"maps"
	"regexp"
	"time"
)

// A client with the quirk InsistsOnDelivery would repeat a reply to a departed requester until it stopped altogether.
// It hears of failures while another attempt may still succeed. After that it hears accepted, and the reply counts as lost.

const (
	// replyRetryTime is how long after its first failure a reply is worth repeating.
	replyRetryTime = int64(5 * time.Second)
	// A connection remembers maxFailedReplies addresses, each for failedReplyAge. Further replies get one attempt,
	// because retries would use up the client's credit.
	maxFailedReplies = 128
	failedReplyAge   = int64(time.Minute)
)

// replyAddress matches the addresses that routers make for requesters.
var replyAddress = regexp.MustCompile(`^amqp:/_(topo/0|edge)/[^/]{1,255}/temp\.[^/]{1,64}$`)

// failedReplies is guarded by the lock of the client's connection.
type failedReplies struct {
	since map[string]int64 // by address
}

// noteReplyOutcome records whether the address of d, if it is a requester's, takes messages.
func (p *Peer) noteReplyOutcome(d *Delivery, failed bool) {
	if p.failedReplies == nil {
		p.failedReplies = &failedReplies{since: make(map[string]int64)}
	}
	since, to := p.failedReplies.since, d.target()
	_, known := since[to]
	switch {
	case !failed:
		delete(since, to)
	case !known && len(since) < maxFailedReplies && replyAddress.MatchString(to):
		since[to] = d.Arrived
	}
}

// markLastAttempts is for messages that have just arrived.
func (f *failedReplies) markLastAttempts(batch []*Delivery, now int64) {
	maps.DeleteFunc(f.since, func(_ string, since int64) bool { return now-since >= failedReplyAge })
	for _, d := range batch {
		to := d.target()
		if since, known := f.since[to]; known {
			d.lastAttempt = now-since >= replyRetryTime
		} else {
			d.lastAttempt = len(f.since) == maxFailedReplies && replyAddress.MatchString(to)
		}
	}
}

// target is the address to which a client has sent d.
func (d *Delivery) target() string {
	if d.from.anonymous {
		return string(d.to)
	}
	return d.from.info.Address
}
