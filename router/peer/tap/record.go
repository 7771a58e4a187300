package tap

import (
	"encoding/json"
	"time"

	"sluice/amqp/messaging"
	"sluice/router/peer/find"
)

const (
	maxRecord = 64 << 10 // bytes
	maxName   = 128      // bytes of a container-id, link name or user in a record
)

// A record is one AMQP message on a tap's link, whose body is a string of JSON. Only one of its exported fields is set.
type record struct {
	Message *message `json:"message,omitempty"`
	Report  *report  `json:"report,omitempty"`  // between routers only
	Skipped uint64   `json:"skipped,omitempty"` // since the last such record
	Routers []status `json:"routers,omitempty"` // the statuses that have changed

	// These belong to a search, whose routers also send empty records to show that they are still at work.
	Found *find.Finding `json:"found,omitempty"`
	Done  bool          `json:"done,omitempty"` // no further record follows

	size int64 // size in bytes as received; 0 for a record that this router has made
}

// How marshal begins a record with a message or a report.
const messagePrefix, reportPrefix = `{"message":`, `{"report":`

// A report says where one router has sent a message.
type report struct {
	ID        uint64   `json:"id,omitempty"`
	Router    string   `json:"router"`
	Receivers []party  `json:"receivers,omitempty"` // the first of Copies
	Copies    int      `json:"copies,omitempty"`
	Next      []string `json:"next,omitempty"` // routers that are to report too
}

// A message is the report of the router at which a message has entered the network, together with the message's details.
type message struct {
	report
	Address   string    `json:"address"`
	Time      time.Time `json:"time"`
	Sender    party     `json:"sender"`
	Exchange  bool      `json:"exchange,omitempty"` // it was sent to an exchange, which has copied it to Address
	Outcome   string    `json:"outcome"`
	CountedAs string    `json:"counted_as,omitempty"` // in the balance, once the message has ended
	Error     string    `json:"error,omitempty"`
	LatencyUS *int64    `json:"latency_us,omitempty"`
	Size      int64     `json:"size"`
	Excerpt   []byte    `json:"excerpt,omitempty"` // an AMQP message
	Truncated bool      `json:"truncated,omitempty"`
	Undecoded bool      `json:"undecoded,omitempty"` // the body of Excerpt is AMQP encoding
}

// A party is a sender or a receiver. For a party behind a router that is not tapped, only that router is known.
type party struct {
	Router    string `json:"router"`
	Container string `json:"container,omitempty"`
	Link      string `json:"link,omitempty"`
	User      string `json:"user,omitempty"`
}

// A status says whether a router shows its messages.
type status struct {
	Router string `json:"router"`
	State  string `json:"state"`
	Reason string `json:"reason,omitempty"`
	// LinkRoutes says that the address may be link-routed, and those messages are not shown.
	LinkRoutes bool `json:"link_routes,omitempty"`
	// CutOff says that a searched router has no connection to the rest of its mesh, whose routers it may not even know.
	CutOff bool `json:"cut_off,omitempty"`
}

// The states of a router.
const (
	tapped      = "tapped"
	refused     = "refused"
	unsupported = "unsupported"
	unreachable = "unreachable"
	lost        = "lost" // it had another state, and has none now

	// In a search, these take the place of tapped.
	searching  = "searching"
	searched   = "searched"
	incomplete = "incomplete" // its findings are true, but there may be more
)

// rank decides between branches that report different states for the same router: the highest rank wins.
var rank = map[string]int{searched: 6, incomplete: 5, searching: 4, tapped: 4, refused: 3, unsupported: 2, unreachable: 1}

func marshal(v any) []byte {
	b, _ := json.Marshal(v) // the types of this package always encode
	return b
}

func (r *record) encode() []byte {
	b, _ := (&messaging.Message{Body: string(marshal(r))}).Append(nil) // a string always encodes
	return b
}

// recordText returns the JSON in an AMQP message; empty if it has none.
func recordText(b []byte) (text string) {
	if m, err := messaging.DecodeMessage(b); err == nil {
		text, _ = m.Body.(string)
	}
	return text
}

func decodeRecord(text string) (r record, ok bool) {
	ok = json.Unmarshal([]byte(text), &r) == nil
	r.size = int64(len(text))
	return r, ok
}

// confine rewrites a record from an edge router so that it names only that router, and prefixes its address with the edge
// router's tenant.
func (r *record) confine(edge, tenant string) {
	for _, p := range []*report{r.Report, r.Message.ownReport()} {
		if p == nil {
			continue
		}
		p.Router = edge
		for i := range p.Receivers {
			p.Receivers[i].Router = edge
		}
	}
	if m := r.Message; m != nil {
		m.Address = tenant + m.Address
		m.Sender.Router = edge
	}
	if f := r.Found; f != nil {
		f.Router, f.Address = edge, tenant+f.Address
		if f.Topic != "" {
			f.Topic = tenant + f.Topic
		}
	}
	for i := range r.Routers {
		r.Routers[i].Router = edge
	}
}

// ownReport returns nil for a nil message.
func (m *message) ownReport() *report {
	if m == nil {
		return nil
	}
	return &m.report
}

func brief(name string) string { return name[:min(len(name), maxName)] }
