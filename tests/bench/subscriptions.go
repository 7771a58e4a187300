package main

import (
	"errors"
	"fmt"
	"path/filepath"

	"sluice/amqp"
	"sluice/amqp/encoding"
)

// unmatchedPerConnection keeps the links of a connection below the servers' limits.
const unmatchedPerConnection = 1000

// A subscriptions value says how the receivers of a workload select their messages.
type subscriptions struct {
	topic     bool // the address is a topic, and the receivers name it
	durable   bool // each receiver has a durable subscription, and half of the unmatched ones are absent
	wildcard  bool // the addresses are topics, and one pattern matches them all
	shares    int  // shared subscriptions to that pattern, among which the receivers are divided
	selector  bool // the receivers of a multicast address have an equality selector
	orOwner   bool // that selector is an OR with the same condition on a second property
	unmatched int  // further patterns or selectors, which match nothing
}

// durables returns n durable subscriptions of which one matches. They differ in their selectors, or else in their topics.
func durables(n int, selector bool) subscriptions {
	return subscriptions{topic: true, durable: true, selector: selector, unmatched: n - 1}
}

func (s subscriptions) usesTopics() bool { return s.topic || s.wildcard }

// topic returns a topic name or a pattern. Words are separated as NATS needs it.
func (d *deployment) topic(word any) string {
	return fmt.Sprintf("topic.bench%s.%v", filepath.Base(d.dir), word)
}

// subscribeToTopics replaces the senders' targets with topics, and the sources of each receiver with the first topic, or a
// wildcard pattern that matches them all.
func (t *traffic) subscribeToTopics(sources [][]string) {
	d := t.deployment
	for i := range t.targets {
		t.targets[i] = d.topic(i)
	}
	for i := range sources {
		switch pattern := d.topic("*"); {
		case !t.wildcard:
			sources[i] = t.targets[:1]
		case t.shares == 0:
			sources[i] = []string{pattern}
		case d.kind == natsServer:
			sources[i] = []string{fmt.Sprintf("%s group%d", pattern, i%t.shares)}
		default:
			sources[i] = []string{fmt.Sprintf("$share/group%d/%s", i%t.shares, pattern)}
		}
	}
}

// connectUnmatched attaches the receivers that must get no messages.
func (t *traffic) connectUnmatched() error {
	absent := 0
	if t.durable {
		absent = (t.unmatched + 1) / 2
	}
	leaving := newTraffic(t.ctx, t.workload, t.deployment)
	leaving.targets = t.targets
	defer leaving.cancel()
	return errors.Join(leaving.subscribeUnmatched(0, absent), t.subscribeUnmatched(absent, t.unmatched))
}

// subscribeUnmatched attaches the unmatched receivers with the numbers in [from, to). Their patterns share a prefix or a wildcard
// with the topics, so that a server's subscription index cannot rule them out at the first word.
func (t *traffic) subscribeUnmatched(from, to int) error {
	for first := from; first < to; first += unmatchedPerConnection {
		o := clientOptions{readBuffer: readSize, durable: t.durable, orOwner: t.orOwner}
		o.onMessage = func(client, []byte, string) { t.fail(errors.New("a message for a subscription that does not match")) }
		var sources []string
		for i := first; i < min(first+unmatchedPerConnection, to); i++ {
			switch {
			case t.selector:
				sources = append(sources, t.targets[0])
			case !t.wildcard:
				sources = append(sources, t.deployment.topic(fmt.Sprint("other", i)))
			case i%2 == 0:
				sources = append(sources, t.deployment.topic(fmt.Sprint(i, ".*")))
			default:
				sources = append(sources, fmt.Sprint("topic.*.other", i))
			}
		}
		if t.selector {
			o.tenant = func(link uint32) string { return fmt.Sprint("other", first+int(link)) }
		}
		c, err := t.dial(t.deployment.egress, o)
		if err != nil {
			return err
		}
		c.subscribe(sources)
	}
	return t.err()
}

// tenantFilter encodes the filter set that selects the messages of a tenant.
func tenantFilter(tenant string, orOwner bool) []byte {
	text := "tenant = '" + tenant + "'"
	if orOwner {
		text += " OR owner = '" + tenant + "'"
	}
	selector := encoding.Described{Descriptor: amqp.Symbol("apache.org:selector-filter:string"), Value: text}
	b, _ := encoding.AppendAny(nil, encoding.Map{{Key: amqp.Symbol("selector"), Value: selector}}) // all these types can be encoded
	return b
}
