package tap

import (
	"cmp"
	"crypto/rand"
	"crypto/sha256"
	"encoding/binary"
	"encoding/json"
	"strings"
	"time"

	"sluice/amqp"
	"sluice/amqp/encoding"
	"sluice/amqp/frames"
	"sluice/router/address"
	"sluice/router/address/reserved"
	"sluice/router/address/subscription"
	"sluice/router/wire"
	"sluice/router/wire/qd"
)

const (
	// Source is the address of a tap's link.
	Source = wire.TapSource
	// Capability is offered in the answer to the attach, even if a refusal follows. It is also the
	// link property that has the request, as JSON.
	Capability = wire.CapTap

	defaultRate, maxRate = 100, 1000 // messages a second
	defaultWait, maxWait = 5 * time.Second, time.Minute

	maxRequest = 8 << 10
	maxAddress = 1 << 10
)

// A request says what a tap is to show.
type request struct {
	Address string `json:"address"` // or a pattern, as for subscriptions
	Rate    int    `json:"rate,omitempty"`
	WaitMS  int64  `json:"wait_ms,omitempty"` // for an outcome
	Find    string `json:"find,omitempty"`    // the message-id of a search, which has no Address

	// Between routers only.
	Nonce   string   `json:"nonce,omitempty"`
	Path    []string `json:"path,omitempty"`    // the routers that it has passed, the client's first
	Callers []Caller `json:"callers,omitempty"` // the client, and then the connection of its edge router
}

func invalid(format string, args ...any) *amqp.Error {
	return amqp.Errorf(amqp.CondInvalidField, format, args...)
}

// parseRequest reads the properties of an attach. It keeps only as much of the path and the callers as the
// peer is trusted with, also of a request that it refuses: they go into the audit log.
func parseRequest(properties []byte, from Kind, container string) (q request, _ *amqp.Error) {
	var text string
	if len(properties) <= maxRequest {
		d := encoding.NewDecoder(properties)
		v, _ := d.Any()
		m, _ := v.(encoding.Map)
		v, _ = m.Get(string(Capability))
		text, _ = v.(string)
	}
	if json.Unmarshal([]byte(text), &q) != nil {
		return request{}, invalid(`a tap needs the link property %s, with at most %d bytes of JSON such as {"address": "orders"}`, Capability, maxRequest)
	}
	switch {
	case from == Client:
		q.Nonce = rand.Text()
		q.Path = nil
		q.Callers = nil
	case len(q.Path) == 0 || len(q.Callers) == 0:
		return request{Address: q.Address, Find: q.Find}, invalid("the request of a router must name its path and its client")
	case from == Edge:
		q.Path = []string{container}
		q.Callers = q.Callers[:1]
	}
	q.Rate, q.WaitMS = cmp.Or(q.Rate, defaultRate), cmp.Or(q.WaitMS, defaultWait.Milliseconds())
	switch {
	case q.Rate < 1 || q.Rate > maxRate:
		return q, invalid("the rate of a tap must be from 1 to %d messages a second, but is %d", maxRate, q.Rate)
	case q.WaitMS < 1 || q.WaitMS > maxWait.Milliseconds():
		return q, invalid("a tap can wait for an outcome from 1 ms to %v, but not %d ms", maxWait, q.WaitMS)
	}
	if q.isSearch() {
		return q, q.checkSearch()
	}
	return q, q.checkAddress()
}

func (q *request) isSearch() bool { return q.Find != "" }

func (q *request) checkSearch() *amqp.Error {
	if q.Address != "" || len(q.Find) > maxAddress {
		return invalid("a search needs a message ID of at most %d bytes, and no address", maxAddress)
	}
	return nil
}

// noun is what the log and errors call the request.
func (q *request) noun() string {
	if q.isSearch() {
		return "search"
	}
	return "tap"
}

func (q *request) checkAddress() *amqp.Error {
	name := address.Parse(q.Address, address.Identity{})
	switch {
	case len(q.Address) > maxAddress:
		return invalid("the address of a tap may have at most %d bytes", maxAddress)
	case !tappable(name):
		return amqp.Errorf(amqp.CondNotAllowed, "%q cannot be tapped: it carries management requests, tokens, replies or other traffic of the routers", q.Address)
	case name.Text == "" || address.Trim(name.Text) != name.Text:
		return invalid("%q is empty or ambiguous; give an address or a pattern, such as orders or sensors/#", q.Address)
	}
	q.Address = name.Text
	if subscription.IsPattern(q.Address) {
		return (&subscription.Spec{Address: q.Address}).Validate()
	}
	return nil
}

// tappable reports whether an address is for the messages of applications. A tenant or a broker may have
// $management and $cbs behind a prefix.
func tappable(name address.Address) bool {
	text := name.Text
	return !reserved.Name(name) && !strings.HasPrefix(text, "_$") && !strings.Contains(text, address.Management) && !strings.Contains(text, address.CBS)
}

// matcher returns a function that reports whether an address matches the request.
func (q *request) matcher() func(text string) bool {
	if spec := (&subscription.Spec{Address: q.Address}); subscription.IsPattern(q.Address) {
		return spec.Matches
	}
	want := q.Address
	return func(text string) bool { return text == want }
}

// id identifies the tap in the mesh. It depends on the first router, so that an edge router cannot choose the ID of another
// tap.
func (q *request) id() uint64 {
	sum := sha256.Sum256([]byte(q.Path[0] + "\x00" + q.Nonce))
	return binary.BigEndian.Uint64(sum[:])
}

func (q *request) wait() time.Duration { return time.Duration(q.WaitMS) * time.Millisecond }

// attach asks the next router for the tap.
func (q *request) attach() *frames.Attach {
	a := qd.Attach(amqp.RoleReceiver, Source, "")
	a.MaxMessageSize = maxRecord
	a.Properties, _ = encoding.AppendAny(nil, encoding.Map{{Key: Capability, Value: string(marshal(q))}}) // strings always encode
	return a
}
