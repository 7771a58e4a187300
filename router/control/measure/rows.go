package measure

import (
	"regexp"

	"sluice/links"
	"sluice/router/peer/admission"
)

// An Address is what one address measures.
type Address struct {
	Name      string
	Temporary bool // its name is of no interest: it is folded

	In, Out, Dropped               uint64 // deliveries
	Waiting                        int
	WaitingBytes                   int64
	Gate                           int // 0: credit is granted; 1: full; 2: nobody receives
	Consumers, Producers, NextHops int
	Credit                         int64 // of the consumers, left
	Outstanding                    int64 // deliveries bound and without an outcome
}

// A Balance says how the messages of one address have ended.
type Balance struct {
	Name  string
	Ended [links.Fates]uint64
}

// A Peer is what the connections of one user with one container-id measure, for
// one role; those that have ended count, too.
type Peer struct {
	Container, User, Role string

	Open, Links, Blocked        int
	RateLimited                 int // links that wait for their user's rate limit
	OutgoingBytes               int64
	BytesIn, BytesOut           uint64 // on the sockets
	DeliveriesIn, DeliveriesOut uint64
}

// Add adds what some connections of a peer measure.
func (p *Peer) Add(o *Peer) {
	p.Open += o.Open
	p.Links += o.Links
	p.Blocked += o.Blocked
	p.RateLimited += o.RateLimited
	p.OutgoingBytes += o.OutgoingBytes
	p.BytesIn += o.BytesIn
	p.BytesOut += o.BytesOut
	p.DeliveriesIn += o.DeliveriesIn
	p.DeliveriesOut += o.DeliveriesOut
}

// A Class is what the links of one class measure, by the direction in which they
// carry messages.
type Class struct {
	Name              string
	LinksIn, LinksOut int
	admission.Carried
}

// Generated stands for container-ids that are made up for each connection.
const Generated = "generated"

var (
	ownTool = regexp.MustCompile(`^(sluice-(?:stat|manage|check|send|receive|request|reply|bench|tap|trace|reload))-[0-9]+$`)
	// madeUp are a UUID, or 20 letters and digits in a row that are no word: with two
	// digits at least.
	madeUp = regexp.MustCompile(`(?i)[0-9a-f]{8}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{12}|[0-9a-z_]{20,}`)
	// ofGoAMQP are 40 random bytes in base64, in which a dash may stand anywhere.
	ofGoAMQP = regexp.MustCompile(`^[0-9A-Za-z_-]{54}$`)
)

// ContainerLabel returns the label of a container-id. Clients that make one up for
// each connection would leave a series each time: they are one, called [Generated],
// for each user and role. Tools of this router are known without their process.
func ContainerLabel(id string) string {
	if m := ownTool.FindStringSubmatch(id); m != nil {
		return m[1]
	}
	if ofGoAMQP.MatchString(id) && count(id, 'A', 'Z') >= 8 && count(id, 'a', 'z') >= 8 {
		return Generated
	}
	for _, run := range madeUp.FindAllString(id, -1) {
		if count(run, '0', '9') >= 2 {
			return Generated
		}
	}
	return id
}

// count returns how many letters of s are from first to last.
func count(s string, first, last rune) (n int) {
	for _, c := range s {
		if c >= first && c <= last {
			n++
		}
	}
	return n
}
