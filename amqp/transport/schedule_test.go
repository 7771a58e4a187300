package transport

import (
	"slices"
	"testing"
)

// A backlogged is a throttled connection with one session, whose links each have one message.
type backlogged struct {
	*Session
	links  []*oneMessageLink
	served []int // the links, in the order of their writes
	asked  int   // calls of NextPriority
}

type oneMessageLink struct {
	Sending
	*backlogged
	endpoint         *Endpoint
	number, priority int
}

func (l *oneMessageLink) NextPriority() (int, any) {
	l.asked++
	return l.priority, nil
}

func (l *oneMessageLink) WriteTransfers(o *Output, _ int) bool {
	o.Bytes(make([]byte, 100))
	l.served = append(l.served, l.number)
	l.remoteIncomingWindow--
	return false
}

// newBacklogged returns a connection with n ready links, of which a write serves perWrite.
func newBacklogged(n, perWrite int, priority func(link int) int) *backlogged {
	b := &backlogged{Session: &Session{conn: NewConn(Config{}, nil, nil), state: sessionMapped}}
	b.remoteIncomingWindow = 1 << 20
	b.conn.Pace(100*perWrite, true)
	for i := range n {
		l := &oneMessageLink{backlogged: b, number: i, priority: priority(i)}
		l.endpoint = &Endpoint{session: b.Session, state: attached, link: l}
		b.links = append(b.links, l)
		b.Ready(l.endpoint)
	}
	return b
}

func (b *backlogged) write(times int) {
	for range times {
		var o Output
		b.conn.Encode(&o)
		o.Reset()
	}
}

func numbers(from, to, step int) (list []int) {
	for i := from; i < to; i += step {
		list = append(list, i)
	}
	return list
}

func ordinary(int) int { return defaultPriority }

func TestThrottled_ManyLinksAreServedInOrderAtLinearCost(t *testing.T) {
	const n = 5000
	for name, interrupt := range map[string]func(*backlogged){
		"without interruption":      func(*backlogged) {},
		"a link gets more messages": func(b *backlogged) { b.Ready(b.links[1000].endpoint) },
		"a priority falls and rises": func(b *backlogged) {
			b.links[4000].priority = 2
			b.Ready(b.links[4000].endpoint)
			b.write(1)
			b.links[4000].priority = defaultPriority
			b.Ready(b.links[4000].endpoint)
		},
		"the throttling ends": func(b *backlogged) { b.conn.Pace(0, false) },
		"the window closes": func(b *backlogged) {
			b.remoteIncomingWindow = 3
			b.write(5)
			b.remoteIncomingWindow = 1 << 20
			b.listReady()
		},
	} {
		b := newBacklogged(n, 10, ordinary)
		b.write(20)
		interrupt(b)
		b.write(n / 10)
		if !slices.Equal(b.served, numbers(0, n, 1)) {
			t.Errorf("%s: %d of %d links were served, or they were out of order", name, len(b.served), n)
		}
		if b.asked > 6*n || b.hasReadyLinks() {
			t.Errorf("%s: %d calls of NextPriority for %d links; still ready: %v", name, b.asked, n, b.hasReadyLinks())
		}
	}
}

func TestThrottled_ParkedLinksKeepTheirPriority(t *testing.T) {
	b := newBacklogged(1000, 100, func(link int) int { return 2 + 5*(link%2) })
	b.write(3)
	if !slices.Equal(b.served, numbers(1, 600, 2)) {
		t.Errorf("the first writes served %v, want only the urgent links", b.served)
	}
	b.served, b.links[900].priority = nil, 9
	b.Ready(b.links[900].endpoint)
	b.links[601].endpoint.link = nil // it has detached
	b.write(10)
	want := slices.Concat([]int{900}, numbers(603, 1000, 2), numbers(0, 900, 2), numbers(902, 1000, 2))
	if !slices.Equal(b.served, want) {
		t.Errorf("the later writes served %v, want %v", b.served, want)
	}
}

func TestThrottled_ParkedLinkWhosePriorityFallsGoesLast(t *testing.T) {
	b := newBacklogged(1000, 100, ordinary)
	b.write(1)
	b.links[100].priority = 2 // its urgent message has expired
	b.write(10)
	if want := slices.Concat(numbers(0, 100, 1), numbers(101, 1000, 1), []int{100}); !slices.Equal(b.served, want) {
		t.Errorf("the order is %v", b.served)
	}
}

func TestThrottled_NewLinksDoNotOvertakeParkedOnes(t *testing.T) {
	b := newBacklogged(1000, 100, ordinary)
	b.write(1)
	for _, l := range b.links[:100] {
		b.Ready(l.endpoint)
	}
	b.write(10)
	if want := slices.Concat(numbers(0, 1000, 1), numbers(0, 100, 1)); !slices.Equal(b.served, want) {
		t.Errorf("the order is %v", b.served)
	}
}

func TestThrottled_ParkedLinkOfLowPriorityDoesNotStarve(t *testing.T) {
	b := newBacklogged(1000, 10, func(link int) int { return min(link, 9) })
	b.write(agingInterval)
	if !slices.Contains(b.served, 0) {
		t.Errorf("%d writes have not served the oldest link", agingInterval)
	}
}
