package guarantees

import (
	"fmt"
	"slices"
	"time"

	"sluice/amqp"
	"sluice/amqp/amqptest"
	"sluice/amqp/messaging"
	"sluice/router/control/config"
	"sluice/tests/harness/bubble"
)

// This file has the episode of TestLasting in which a crowd of absent subscriptions could exceed a small memoryLimit.

const (
	crowdTopic  = "crowd"
	crowdEvents = 80
)

// crowdSize is the number of subscriptions. A router keeps at most a thousand absent ones for which no publisher waits.
func (l *lastingRun) crowdSize() int {
	return map[serviceKind]int{sharedService: 900, sharedDurableService: 2000, declaredService: 1000}[l.crowd]
}

func crowdSource(i int) string { return fmt.Sprintf("$share/c%d/%s", i, crowdTopic) }

// crowdRouters returns the routers whose logins do not restrict the crowd.
func (l *lastingRun) crowdRouters() []string {
	return slices.DeleteFunc(slices.Clone(l.ids), func(id string) bool { return l.logins[id] != "" })
}

func (l *lastingRun) configureCrowd(o *bubble.Options, id string) {
	if l.crowd == "" {
		return
	}
	o.MemoryLimit = smallMemory
	o.Addresses = append(o.Addresses, config.Address{Prefix: crowdTopic, Distribution: config.Topic})
	if l.crowd == declaredService && l.logins[id] == "" {
		for i := range l.crowdSize() {
			o.Addresses = append(o.Addresses, config.Address{Pattern: crowdSource(i), WorkQueue: true})
		}
	}
}

// attachCrowd attaches one worker for each subscription, and has them count the events that they accept.
func (l *lastingRun) attachCrowd(at site, got *int) (conns []*conn) {
	const linksPerConnection = 250
	var s *session
	for i := range l.crowdSize() {
		if i%linksPerConnection == 0 {
			conns = append(conns, l.dial(fmt.Sprint("crowd", len(l.conns)), at, config.RoleNormal))
			s = conns[len(conns)-1].begin(0, false, sessionWindow)
		}
		a := amqptest.Receiving(fmt.Sprint("c", i), uint32(i%linksPerConnection), crowdSource(i))
		if l.crowd == sharedDurableService {
			a.Source.Durable, a.Source.ExpiryPolicy = 2, "never"
		}
		link := s.attach(a)
		link.onChange = func() {
			if link.open() && link.count == amqp.FirstSerial && link.credit() == 0 {
				link.grant(crowdEvents, false)
			}
		}
		link.onBytes = func(d delivery, _ []byte) {
			*got++
			link.settle(d, messaging.Accepted)
		}
	}
	return conns
}

// watchMemory waits until the condition holds, for at most the limit, and checks meanwhile that no router exceeds its memory.
func (l *lastingRun) watchMemory(limit time.Duration, done func() bool) bool {
	return l.eventually(limit, func() bool {
		for _, r := range l.live {
			if free := r.Memory().Limit() - r.Memory().InUse() - r.Memory().Charged(); free < 0 {
				l.violation("memoryLimit", "router %s exceeds its limit by %d KiB", r.ID, -free>>10)
			}
		}
		return done()
	})
}

// crowdOut publishes to a crowd of absent subscriptions, whose workers then return, unless the subscriptions can end. The run's other
// subscriptions go on beside them.
func (l *lastingRun) crowdOut() {
	home, _ := l.siteFor("", l.crowdRouters())
	origin, _ := l.siteFor("", l.crowdRouters())
	l.logf("the crowd is at %s, and its publisher at %s", home.router.ID, origin.router.ID)
	l.coverage[fmt.Sprintf("crowds of %s subscriptions", l.crowd)]++
	var got int
	conns := l.attachCrowd(home, &got)
	l.sleep(convergence + l.propagation())
	for _, c := range conns {
		c.abort()
	}
	l.sleep(convergence + l.propagation())
	s := l.readySender(origin, crowdTopic)
	s.enqueue(crowdEvents, newTemplate(nil, 50))
	l.watchMemory(time.Second, func() bool { return false })
	crowded := l.messages[l.first:]
	l.first = len(l.messages)
	l.interleave(nil, nil)
	l.drain(timeout)

	want := messaging.StateRejected
	returns := l.crowd == declaredService || l.crowd == sharedDurableService && l.oneIn(2)
	if returns {
		want, conns = messaging.StateAccepted, l.attachCrowd(home, &got)
	}
	if !l.watchMemory(2*lastingKeep, func() bool { return !s.waiting() }) || !s.open() || len(crowded) != crowdEvents {
		l.violation("a crowd only slows its publisher", "%s", l.status())
	}
	// Events that have waited undivided are published after the subscriptions have ended.
	if l.crowd != sharedService && crowded[0].outcome != want || returns && got != crowdEvents*l.crowdSize() {
		l.violation("a crowd gets all, or its publisher is told", "its workers have %d events, and the first is %v", got, crowded[0].outcome)
	}
	for _, c := range conns {
		c.abort()
	}
	s.close()
	l.watchMemory(lastingKeep+timeout, func() bool { return false })
}
