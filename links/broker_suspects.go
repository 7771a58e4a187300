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

// suspects is the part of a journal that predicts refusals. A message is suspect if it shares a trait
// with one that was refused, and none with that trait has been taken since. Such messages are deferred,
// so that others overtake them, and get their trial alone on the link, in a bounded share of its time.
type suspects struct {
	taken   map[uint64]struct{}   // shapes that the broker has taken
	refused map[traits]*suspicion // each key has one of the two traits

	deferred      []deferred
	deferredBytes int64
	trialAt       int64 // the earliest time of the next trial
	takenAt       int64 // when the broker last took a message
	trialSince    int64 // since when a trial has kept others waiting; 0 if none does
}

// traits are what refused messages tend to have in common.
type traits struct {
	from  *Receiver // nil for a link from a router, which many senders share
	shape uint64    // see shapeOf
}

type suspicion struct {
	err      *amqp.Error // the broker's last
	refusals int         // in a row
	deferred int         // messages
}

type deferred struct {
	traits
	c    *Copy
	size int64
	by   *suspicion
}

const (
	// maxTraits bounds each map of suspects. A full one is cleared.
	maxTraits = 256
	// After a failed trial others have the link trialPause times as long, but maxTrialPause at most.
	trialPause    = 9
	maxTrialPause = int64(time.Second)
	// After maxRefusals of a shape in a row, messages of that shape that find no room to wait get the
	// last error without a trial. Sharing a sender is not enough for that.
	maxRefusals = 3
	// shapeBytes is how much of a message in several frames is searched for its body.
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

// shapeOf hashes what brokers check in the message that begins with b: its user-id, reserved annotation
// keys (§3.2.10), and the lack of a body. It is 0 for a message with none of these.
func shapeOf(b []byte) (shape uint64) {
	env, err := messaging.Scan(b, messaging.SectionProperties)
	if err != nil {
		return 1
	}
	rest := encoding.NewDecoder(b[env.Rest:])
	if sectionOf(rest.Rest()) == messaging.SectionApplicationProperties {
		err = rest.Skip()
	}
	if s := sectionOf(rest.Rest()); err != nil || s <= messaging.SectionApplicationProperties || s >= messaging.SectionFooter {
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

// proven reports whether the broker takes messages of a shape.
func (x *suspects) proven(shape uint64) bool {
	_, ok := x.taken[shape]
	return ok || shape == 0
}

// suspect returns why a message is suspect; nil if it is not.
func (x *suspects) suspect(t traits) *suspicion {
	return cmp.Or(x.refused[traits{from: t.from}], x.refused[traits{shape: t.shape}])
}

// convict notes that the broker has refused a message.
func (x *suspects) convict(t traits, err *amqp.Error) {
	if x.refused == nil || len(x.refused) >= maxTraits {
		x.refused = make(map[traits]*suspicion)
	}
	for _, key := range []traits{{from: t.from}, {shape: t.shape}} {
		if key.from != nil || !x.proven(key.shape) {
			s := cmp.Or(x.refused[key], new(suspicion))
			s.err, s.refusals = err, s.refusals+1
			x.refused[key] = s
		}
	}
}

// acquit notes that the broker has taken a message.
func (j *journal) acquit(t traits) {
	j.takenAt = j.progressAt
	if !j.proven(t.shape) {
		if j.taken == nil || len(j.taken) >= maxTraits {
			j.taken = make(map[uint64]struct{})
		}
		j.taken[t.shape] = struct{}{}
	}
	if j.suspect(t) != nil {
		delete(j.refused, traits{from: t.from})
		delete(j.refused, traits{shape: t.shape})
		j.requeue()
		j.s.grant()
		j.s.Session().Ready(j.s.ep)
	}
}

// crowded reports whether the deferred messages approach the low marks of the outlet, where they still
// count. Beyond those they would keep others from it.
func (j *journal) crowded() bool {
	return len(j.deferred) >= maxUnsent/4 || j.deferredBytes > j.s.account.budget.Low/2
}

// postpone sets a suspect aside.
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
	if !c.multi {
		c.d.Content.Compact()
	}
	by.deferred++
	j.deferred = append(j.deferred, deferred{t, c, c.d.Size(), by})
	j.deferredBytes += c.d.Size()
	j.s.grant()
}

// trialDue reports whether it is the turn of a deferred message.
func (j *journal) trialDue() bool {
	if len(j.deferred) == 0 || j.wakeAt(j.trialAt) {
		return false
	}
	j.trialSince = cmp.Or(j.trialSince, clock.Now())
	return true
}

// pauseTrials is called when a link has been replaced.
func (j *journal) pauseTrials(now int64) {
	j.trialAt = now + min(trialPause*(now-cmp.Or(j.trialSince, j.since)), maxTrialPause)
	j.trialSince = 0
}

func (j *journal) popDeferred() *Copy {
	d := j.deferred[0]
	j.deferred[0] = deferred{}
	j.deferred = j.deferred[1:]
	j.deferredBytes -= d.size
	d.by.deferred--
	j.s.grant()
	return d.c
}

// requeue returns the deferred messages to the front of the Sender's queue.
func (j *journal) requeue() {
	if j == nil {
		return
	}
	items := make([]item, len(j.deferred))
	for i, d := range j.deferred {
		items[i], d.by.deferred = item{c: d.c}, 0
	}
	j.s.unpop(items...)
	j.deferred, j.deferredBytes, j.trialSince = nil, 0, 0
}
