package subscription

import "strings"

// This file is the table that says what a receiver's attach makes of it, and what each way of leaving does:
//
//	the attach                        kind       identified by                          it leaves  it closes its link
//	no source                         Lookup     link name; container ID unless global  Keep       End, or Close if it gave credit
//	$share/NAME/TOPIC, durable        Durable    NAME                                   Keep       Close
//	$share/NAME/TOPIC                 Shared     NAME                                   Keep       Keep
//	capability shared, durable        Durable    link name; container ID unless global  Keep       Close
//	shared, link name NAME|volatileN  Transient  the same                               End        End
//	capability shared                 Shared     the same                               Keep       Keep
//	durable                           Exclusive  link name and container ID             Keep       Close
//	any other                         Live       its link                               End        End
//
// The table reads no timeout and no expiry policy but never, because client libraries set those without being asked.

// A Request has the fields of a receiver's attach that decide its membership.
type Request struct {
	NoSource  bool
	Source    string // the address of the source
	Link      string // the name of the link
	Container string // the container-id of the connection

	Durable        bool // the source is marked as durable, and has the expiry policy never
	Shared, Global bool // the link has these capabilities
}

// A Kind is a way to be a member of a subscription.
type Kind uint8

// The kinds of member.
const (
	Live      Kind = iota // the receiver has a subscription of its own, which has no name
	Transient             // it shares a subscription that ends with its last worker
	Shared                // it shares one that outlives its workers, and for which no publisher waits
	Durable               // it shares one that outlives its workers, and for which publishers wait
	Exclusive             // it is the only worker of a durable subscription, and gets the events in order
	Lookup                // it names an existing durable subscription, normally in order to end it
)

// IsDurable reports whether publishers wait while the subscription of such a member is absent.
func (k Kind) IsDurable() bool { return k >= Durable }

// A Member is what a Request makes of a receiver. Its subscription is identified by Name, ClientID and Topic, and by its filter.
type Member struct {
	Kind                  Kind
	Name, ClientID, Topic string
	// Replaces says that the name stands for one topic and selector at a time, as it does in JMS.
	Replaces bool
}

// Member returns the row of the table that applies to the request.
func (r Request) Member() Member {
	name, suffix, _ := strings.Cut(r.Link, "|")
	m := Member{Kind: Shared, Name: name, ClientID: r.Container, Topic: r.Source}
	if r.Global || (r.NoSource && suffix == "global") {
		m.ClientID = ""
	}
	if r.Durable {
		m.Kind = Durable
	}
	switch share, topic, isShare := CutShare(r.Source); {
	case r.NoSource:
		m.Kind = Lookup
	case isShare:
		m.Name, m.ClientID, m.Topic = share, "", topic
	case r.Shared && r.Durable:
		m.Replaces = true
	case r.Shared && strings.HasPrefix(strings.TrimPrefix(suffix, "global-"), "volatile"):
		m.Kind = Transient
	case r.Shared:
	case r.Durable && r.Link != "":
		m = Member{Kind: Exclusive, Name: r.Link, ClientID: r.Container, Topic: r.Source, Replaces: true}
	default:
		m = Member{Kind: Live, Topic: r.Source}
	}
	return m
}

// A Departure describes how a member has left.
type Departure struct {
	ByClient bool // the client has left or is lost, as opposed to having been detached by the router
	Closed   bool // the client has closed the link, as opposed to detaching it, ending its session or disconnecting
	Worked   bool // the link has given credit
	Replaced bool // a subscription with the same name, but another topic or filter, has a worker
}

// An Effect is what a departure does to a subscription that has no other worker, and is not declared.
type Effect uint8

// The effects of a departure.
const (
	Keep  Effect = iota // the subscription becomes absent
	Close               // it becomes absent, and no publisher waits for it until a worker returns
	End                 // it ends, and its events are discarded
)

// Leaves returns the effect of the member's departure.
func (m Member) Leaves(d Departure) Effect {
	switch {
	case m.Kind == Live, m.Kind == Transient && d.ByClient, m.Kind == Lookup && d.Closed && !d.Worked:
		return End
	case m.Kind.IsDurable() && d.Closed, m.Replaces && d.Replaced:
		return Close
	}
	return Keep
}
