package links

import (
	"sluice/amqp"
	"sluice/amqp/messaging"
	"sluice/amqp/transport"
	"sluice/links/internal/settle"
)

// A router that shuts down cannot recall every job that it has sent to another router and hand it over (job_heir.go): a job of
// a queue with a single active worker would be repeated out of order. Instead it asks the router that has the job to inherit
// it, which means to become its first router without moving it.
//
// The request is an unsettled disposition from the sender's side, with the state inheritRequest. A router that only forwards
// the message passes the request on. The first router whose work queue has the job answers accepted. A router of 0.7 or
// earlier ignores the request.
//
// The request arrives on the sender's connection, while an address or an outgoing link owns the delivery. So it only sets the
// atomic flag inherited, and the address completes the change with Adopt.

var inheritRequest = settle.Modified(false, settle.KeyInherit)

// LeaveJobs asks the router at the other end of the link to inherit the unsettled jobs that would end with this router, if
// selects returns true for their queue. It asks once for each job, and then calls asked with the queue, the sender's connection
// and the number of jobs. It reports whether some jobs have no answer yet. It is called under the lock of the link's connection.
func (s *Sender) LeaveJobs(selects func(queue Address) bool, asked func(queue Address, sender *transport.Conn, n int)) (unanswered bool) {
	s.eachJobToLeave(func(c *Copy) {
		if !selects(c.home()) {
			return
		}
		unanswered = true
		if c.left || !c.d.Settled() { // a sender that is still there would take the answer for a worker's
			return
		}
		c.left = true
		c.requestInherit(0, amqp.DeliveryNumber(c.d.n-1))
		asked(c.home(), c.d.from.Conn(), int(c.n))
	})
	return unanswered
}

// WaitingSenders calls add for the connections that have to end before LeaveJobs can leave their jobs. It is called under the
// lock of the link's connection.
func (s *Sender) WaitingSenders(add func(*transport.Conn)) {
	s.eachJobToLeave(func(c *Copy) {
		if !c.d.Settled() {
			add(c.d.from.Conn())
		}
	})
}

func (s *Sender) eachJobToLeave(f func(*Copy)) {
	if s.gone || s.ep == nil || !s.leadsToSluiceRouter() {
		return
	}
	s.Session().SentOn(s, func(_ amqp.DeliveryNumber, _ int, u transport.Unsettled) bool {
		c := u.(*Copy)
		if c.state == copySent && c.told == 0 && c.heir() == nil && c.d.Job().EndsWithRouter() {
			f(c)
		}
		return false
	})
}

func (s *Sender) leadsToSluiceRouter() bool { return s.peer.Router && s.peer.MeshCredit }

// requestInherit sends the request for those of the copy's unsettled messages that have the indexes first to last in their
// delivery. It is called under the lock of the outgoing link's connection.
func (c *Copy) requestInherit(first, last amqp.DeliveryNumber) {
	if c.state != copySent || !c.to.leadsToSluiceRouter() {
		return
	}
	s := c.to.Session()
	there := amqp.DeliveryNumber(c.at) // the index of c.id
	s.SentIn(c.id+first-there, c.id+last-there, func(id amqp.DeliveryNumber, n int, u transport.Unsettled) bool {
		if u == transport.Unsettled(c) {
			s.Dispose(amqp.RoleSender, id, n, false, inheritRequest)
		}
		return false
	})
}

// handleInheritRequest handles the request for n messages of d, starting at the incoming delivery-id id. It is called under the
// lock of the sender's connection.
func (d *Delivery) handleInheritRequest(id amqp.DeliveryNumber, n int) {
	if !d.Job().IsJob() {
		d.postToCopies(id, n, inheritRequest)
		return
	}
	d.flags.Or(inherited)
	// Posting the answer puts it behind a return of the job that has been posted already.
	d.postOutcome(nil, id, int32(n), true, messaging.Accepted)
}

// AwaitsAdoption reports whether this router has inherited the job, and Adopt can be called and has not been.
func (j job) AwaitsAdoption() bool {
	return j.d.hasFlag(inherited) && j.d.acceptance != acceptedQueued && !j.d.Ordered
}

// Adopt lets a single inherited job go to any destination of its queue, like a job from a client of this router. The caller
// owns the delivery, which is in no queue.
func (j job) Adopt(queue string, phase byte) {
	d := j.d
	d.acceptance = acceptedQueued
	d.acceptedEarly = true
	if d.presettled == presettledBefore {
		d.presettled = 0
	}
	if d.FromInterior() { // a job from an edge router shares a queue with the jobs that this edge router hands over
		d.Side = nil
	}
	d.Metered = false
	d.TakeOver(queue, phase)
}
