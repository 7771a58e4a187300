package tap

import (
	"math/rand/v2"
	"slices"
	"strings"
	"sync/atomic"

	"sluice/amqp/clock"
	"sluice/links"
	"sluice/router/access"
	"sluice/router/address"
)

// active are the taps of a router at one time. It implements links.Tapper.
type active []*tap

func (a active) find(id uint64) *tap {
	if i := slices.IndexFunc(a, func(t *tap) bool { return t.id == id }); i >= 0 {
		return a[i]
	}
	return nil
}

// An intake is the state that the message path shares with the goroutine of a tap.
type intake struct {
	shows   atomic.Bool  // the callers may see the messages of this router
	tokens  atomic.Int64 // how many may be observed now
	skipped atomic.Uint64
	// observed has room for all messages that the tokens allow, and for as many messages of other routers.
	observed chan *observed
}

// An observed message has no report yet.
type observed struct {
	*links.Observation
	id         uint64
	arrived    int64    // clock.Now
	message    *message // nil unless it has entered the network here
	presettled bool
	cost       int64 // bytes of the tap's budget
}

// Arrived implements links.Tapper.
func (a active) Arrived(batch []*links.Delivery) []*links.Delivery {
	if batch[0].From().Peer().Router {
		for _, d := range batch {
			a.follow(d)
		}
		return batch
	}
	if a.cutsRun(batch) {
		batch = links.SplitRuns(batch)
	}
	for _, d := range batch {
		if text, ok := addressOf(d, false); ok {
			for _, t := range a {
				if t.wants(text) {
					t.sample(d, text, false)
				}
			}
		}
	}
	return batch
}

// cutsRun reports whether a tap is about to observe a message of a run (a batch of similar small messages in one Delivery),
// which then has to be split.
func (a active) cutsRun(batch []*links.Delivery) bool {
	for _, t := range a {
		if t.tokens.Load() > 0 && slices.ContainsFunc(batch, func(d *links.Delivery) bool {
			if d.Len() == 1 {
				return false
			}
			text, ok := addressOf(d, false)
			return ok && t.wants(text)
		}) {
			return true
		}
	}
	return false
}

// Branched implements links.Tapper. A tap that matches the exchange too shows the message there.
func (a active) Branched(d, branch *links.Delivery) {
	text, ok := addressOf(branch, true)
	exchange, known := addressOf(d, true)
	for _, t := range a {
		if ok && known && t.wants(text) && !t.matches(exchange) {
			t.sample(branch, text, true)
		}
	}
}

// follow observes a message that an earlier router has chosen.
func (a active) follow(d *links.Delivery) {
	for _, id := range d.TapIDs() {
		if t := a.find(id[0]); t != nil && d.Len() == 1 {
			t.hand(&observed{Observation: d.Observe(id, nil), id: id[1], arrived: d.Arrived})
		}
	}
}

// addressOf returns the address of a message, and whether it can be tapped. Until a message is forwarded, its to field
// lacks the sender's tenant, so addressOf adds that.
func addressOf(d *links.Delivery, forwarded bool) (string, bool) {
	r := d.From()
	if len(d.To()) == 0 {
		name, ok := address.ParseKey(r.Info().Key)
		return name.Text, ok && tappable(name)
	}
	to := string(d.To())
	name := address.Parse(to, address.Identity{})
	if p, ok := r.Conn().Handler().(*Peer); ok && !forwarded && p.Tenant != "" {
		return string(p.Tenant) + name.Text, tappable(name)
	}
	return name.Text, tappable(name) && !address.Ambiguous(to)
}

func (t *tap) wants(text string) bool { return t.shows.Load() && t.matches(text) }

// sample observes a message that enters the network, or counts it as skipped.
func (t *tap) sample(d *links.Delivery, text string, exchange bool) {
	if d.Len() > 1 || t.tokens.Load() <= 0 || len(text) > maxAddress || t.tokens.Add(-1) < 0 {
		t.skipped.Add(uint64(d.Len()))
		return
	}
	o := &observed{id: rand.Uint64(), arrived: d.Arrived, presettled: d.Presettled()}
	o.message = &message{Address: strings.Clone(text), Time: clock.Time(d.Arrived).UTC(), Sender: t.senderOf(d.From()), Exchange: exchange}
	o.Observation = d.Observe(links.TapID{t.id, o.id}, headSize)
	t.hand(o)
}

func (t *tap) senderOf(r *links.Receiver) party {
	container := brief(r.Conn().Remote().ContainerID)
	if r.Peer().Router {
		return party{Router: container}
	}
	s := party{Router: t.Identity.ID, Container: container, Link: brief(r.Endpoint().Name())}
	if p, ok := r.Conn().Handler().(*Peer); ok && p.User != access.Anonymous {
		s.User = brief(p.User)
	}
	return s
}

// hand passes an observation to the goroutine of the tap.
func (t *tap) hand(o *observed) {
	select {
	case t.observed <- o:
	default:
		o.Discard()
		t.skip(o.message)
	}
}

// skip counts a message that is not shown. For a report m is nil and nothing is counted, because the message then only
// lacks a receiver.
func (t *tap) skip(m *message) {
	if m != nil {
		t.skipped.Add(1)
	}
}
