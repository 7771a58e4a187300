package links

import (
	"bytes"
	"cmp"
	"hash/maphash"
	"time"

	"sluice/amqp"
	"sluice/amqp/clock"
	"sluice/amqp/encoding"
	"sluice/amqp/messaging"
)

// suspects is the part of a journal (broker_journal.go) that predicts which messages the broker will refuse. A broker such
// as RabbitMQ refuses a message by ending the link, which interrupts all clients that share the link. The journal of an
// outgoing link (Sender) records the messages in flight, so that they can be resent on a new link.
//
// A message is suspect if it has a trait, its incoming link or its shape (a hash of the features that brokers check), in
// common with a refused message, and the broker has taken no message with that trait since. Suspect messages are deferred,
// so that other messages overtake them. Each then gets a trial, in which it is sent as the only message in flight. Trials
// are spaced out so that they take a bounded share of the link's time. There are two exceptions: an incomplete suspect is
// sent alone without being deferred, and when too many messages are deferred, trials come sooner or a suspect is rejected
// without one (maxRefusals).
//
// The fields are guarded by the lock of the Sender's connection. Times are clock.Now values, in nanoseconds.
type suspects struct {
	taken   map[uint64]struct{}   // shapes of the messages that the broker has taken
	refused map[traits]*suspicion // traits of refused messages; each key has only one of its two fields set

	deferred      []deferred // suspect messages that wait for their trial, oldest first
	deferredBytes int64      // total size of the deferred messages
	trialAt       int64      // the earliest time of the next trial
	takenAt       int64      // when the broker last took a message
	trialSince    int64      // since when a trial has kept other messages waiting; 0 if none does
}

// traits are the properties that refused messages tend to have in common.
type traits struct {
	from  *Receiver // the incoming link; nil if it comes from a router, since many senders share such a link
	shape uint64    // the result of shapeOf, or the message-format if that is not 0
}

// A suspicion is the history of refusals for one trait.
type suspicion struct {
	err      *amqp.Error // the broker's error for the latest refusal
	refusals int         // number of refusals in a row
	deferred int         // number of messages that are deferred because of this suspicion
}

// A deferred is a suspect message that waits for its trial.
type deferred struct {
	traits
	c    *Copy
	size int64      // bytes that it adds to deferredBytes
	by   *suspicion // the reason why it was deferred
}

const (
	// maxTraits limits the number of entries in each map of suspects. A map that is full is cleared.
	maxTraits = 256
	// After a failed trial, other messages get the link for trialPause times as long as the trial blocked it, but for at
	// most maxTrialPause.
	trialPause    = 9
	maxTrialPause = int64(time.Second)
	// After maxRefusals refusals of one shape in a row, a message of that shape that finds no room among the deferred
	// messages is rejected with the last error, without a trial. Having the same sender is not enough for that.
	maxRefusals = 3
	// shapeBytes is the number of bytes at the start of a multi-frame message that are searched for its body.
	shapeBytes = 4 << 10
)

var shapeSeed = maphash.MakeSeed()

func traitsOf(d *Delivery) traits {
	t := traits{shape: uint64(d.format)}
	if d.format == 0 {
		t.shape = shapeOf(d.beginning(int(min(d.Size(), shapeBytes))))
	}
	if !d.from.peer.Router {
		t.from = d.from
	}
	return t
}

// shapeOf returns the shape of the message that begins with b: a hash of the features that brokers check. These are its
// user-id, its reserved annotation keys (§3.2.10), and the lack of a body. The shape is 0 for a message with none of them,
// and 1 for a message that cannot be parsed.
func shapeOf(b []byte) (shape uint64) {
	env, err := messaging.Scan(b, messaging.SectionProperties)
	if err != nil {
		return 1
	}
	rest := encoding.NewDecoder(b[env.Rest:])
	if firstSection(rest.Rest()) == messaging.SectionApplicationProperties {
		err = rest.Skip()
	}
	if s := firstSection(rest.Rest()); err != nil || s <= messaging.SectionApplicationProperties || s >= messaging.SectionFooter {
		shape = 1
	}
	if env.Properties.Len() > 0 {
		if user, err := messaging.PropertiesUserID(env.Properties.Of(b)); err != nil || len(user) > 0 {
			shape += maphash.Bytes(shapeSeed, user)
		}
	}
	if env.MessageAnnotations.Len() > 0 {
		shape += reservedKeys(env.MessageAnnotations.Of(b))
	}
	return shape
}

// reservedKeys hashes the keys of an annotations section that do not begin with "x-".
func reservedKeys(section []byte) (hash uint64) {
	d := encoding.NewDecoder(section)
	if _, err := d.Descriptor(); err != nil {
		return 1
	}
	n, pairs, err := d.Map()
	for ; n > 0 && err == nil; n -= 2 {
		var key []byte
		if key, err = pairs.Symbol(); !bytes.HasPrefix(key, []byte("x-")) {
			hash += maphash.Bytes(shapeSeed, key)
		}
		err = cmp.Or(err, pairs.Skip())
	}
	return hash
}

// proven reports whether the broker is known to take messages of this shape. Shape 0 is always assumed to be taken.
func (x *suspects) proven(shape uint64) bool {
	_, ok := x.taken[shape]
	return ok || shape == 0
}

// suspicionOf returns the suspicion against a message with the traits t, or nil if the message is not suspect.
func (x *suspects) suspicionOf(t traits) *suspicion {
	return cmp.Or(x.refused[traits{from: t.from}], x.refused[traits{shape: t.shape}])
}

// noteRefused records that the broker has refused a message with err. Its incoming link becomes suspect, and so does its
// shape unless that is proven.
func (x *suspects) noteRefused(t traits, err *amqp.Error) {
	if x.refused == nil || len(x.refused) >= maxTraits {
		x.refused = make(map[traits]*suspicion)
	}
	for _, key := range []traits{{from: t.from}, {shape: t.shape}} {
		if key.from != nil || !x.proven(key.shape) {
			s := cmp.Or(x.refused[key], new(suspicion))
			s.err = err
			s.refusals = s.refusals + 1
			x.refused[key] = s
		}
	}
}

// noteTaken records that the broker has taken a message, which proves its shape. If the message was suspect, both its traits
// are cleared, and all deferred messages return to the Sender's queue to be classified again.
func (j *journal) noteTaken(t traits) {
	j.takenAt = j.progressAt
	if !j.proven(t.shape) {
		if j.taken == nil || len(j.taken) >= maxTraits {
			j.taken = make(map[uint64]struct{})
		}
		j.taken[t.shape] = struct{}{}
	}
	if j.suspicionOf(t) != nil {
		delete(j.refused, traits{from: t.from})
		delete(j.refused, traits{shape: t.shape})
		j.requeue()
		j.s.grant()
		j.s.Session().Ready(j.s.ep)
	}
}

// crowded reports whether the deferred messages have reached half of a low watermark of the link's egress queue, in messages
// or in bytes. They still count in that queue, so beyond the watermark they would keep other messages out of it.
func (j *journal) crowded() bool {
	return len(j.deferred) >= maxUnsent/4 || j.deferredBytes > j.s.account.budget.Low/2
}

// postpone defers the suspect message c, whose suspicion is by. If the deferred messages take too much room, it makes the
// next trial due at once, or rejects c as described at maxRefusals.
func (j *journal) postpone(c *Copy, t traits, by *suspicion) {
	like := j.refused[traits{shape: t.shape}]
	if j.crowded() && by.deferred > 0 && like != nil && like.refusals >= maxRefusals {
		j.s.count(c, messaging.StateRejected)
		j.s.drop(c, messaging.Rejected(like.err))
		return
	}
	if j.crowded() || j.deferredBytes+c.d.Size() >= j.s.account.budget.Low {
		j.trialAt = 0
	}
	if !c.ofShare {
		c.d.Content.Compact()
	}
	by.deferred++
	j.deferred = append(j.deferred, deferred{t, c, c.d.Size(), by})
	j.deferredBytes += c.d.Size()
	j.s.grant()
}

// trialDue reports whether the first deferred message should be sent now. If its trial is in the future, the link is woken
// then.
func (j *journal) trialDue() bool {
	if len(j.deferred) == 0 || j.wakeAt(j.trialAt) {
		return false
	}
	j.trialSince = cmp.Or(j.trialSince, clock.Now())
	return true
}

// pauseTrials schedules the next trial according to trialPause. It is called when the broker has answered a replacement
// link.
func (j *journal) pauseTrials(now int64) {
	j.trialAt = now + min(trialPause*(now-cmp.Or(j.trialSince, j.since)), maxTrialPause)
	j.trialSince = 0
}

// popDeferred removes and returns the oldest deferred message.
func (j *journal) popDeferred() *Copy {
	d := j.deferred[0]
	j.deferred[0] = deferred{}
	j.deferred = j.deferred[1:]
	j.deferredBytes -= d.size
	d.by.deferred--
	j.s.grant()
	return d.c
}

// requeue returns all deferred messages to the front of the Sender's queue. The journal may be nil.
func (j *journal) requeue() {
	if j == nil {
		return
	}
	items := make([]queuedCopy, len(j.deferred))
	for i, d := range j.deferred {
		items[i], d.by.deferred = queuedCopy{c: d.c}, 0
	}
	j.s.unpop(items...)
	j.deferred = nil
	j.deferredBytes = 0
	j.trialSince = 0
}
