package trace

import (
	"fmt"
	"strconv"
	"strings"
)

// A Query describes the message and its sender.
type Query struct {
	Address   string `json:"address"`
	Anonymous bool   `json:"anonymous,omitempty"` // the sender's link has no target
	Message   []byte `json:"message,omitempty"`   // encoded; the body is of no interest
	Limit     int    `json:"limit"`               // of the steps below one step
}

// A Via says how a message comes to a router.
type Via string

// The ways in which a message comes.
const (
	ViaSender    Via = "sender"    // a client's link with a target
	ViaAnonymous Via = "anonymous" // a client's link without one
	ViaBroker    Via = "broker"    // the link that brings it back from a waypoint
	ViaEdge      Via = "edge"      // an edge router's link for the address
	ViaEdgeRelay Via = "edgeRelay" // an edge router's anonymous link
	ViaJob       Via = "job"       // an edge router's job for a named subscription
	ViaInterior  Via = "interior"  // from an interior router, to another one or to an edge router
	ViaLinkRoute Via = "linkRoute" // a routed link from another router
	// ViaLookup is not a message. It asks how an edge router's interior router would answer if a sender attached at the edge
	// router.
	ViaLookup Via = "lookup"
)

// An Arrival is a message as it comes to a router.
type Arrival struct {
	Router string `json:"router"`
	Edge   bool   `json:"edge,omitempty"` // Router is an edge router
	Via    Via    `json:"via"`
	From   string `json:"from,omitempty"` // the previous router
	To     string `json:"to"`
	Phase  byte   `json:"phase"`

	Ingress string   `json:"ingress,omitempty"` // the interior router at which it has entered the mesh
	For     string   `json:"for,omitempty"`     // the router to which it is sent by name
	Visited []uint32 `json:"visited,omitempty"` // hashes of the addresses that it has passed, with their routers

	// JobsMade says that the edge router from which it comes has made the jobs of the named subscriptions.
	JobsMade bool `json:"jobsMade,omitempty"`

	Uplink *Uplink `json:"uplink,omitempty"` // the result of ViaLookup
	// Then is the edge router's own arrival, for ViaLookup.
	Then *Arrival `json:"then,omitempty"`
	// Behind are routers with receivers that can be asked instead, if Router runs Qpid Dispatch.
	Behind []string `json:"behind,omitempty"`
}

// Uplink holds the facts about an address that an interior router reports to an edge router.
type Uplink struct {
	Routed     bool `json:"routed,omitempty"`     // by a link route
	Receivers  bool `json:"receivers,omitempty"`  // there are receivers behind the edge router's uplink
	Fallback   bool `json:"fallback,omitempty"`   // there are fallback receivers behind the uplink
	Subscribed bool `json:"subscribed,omitempty"` // there are JMS subscriptions
	// Refusal is why the edge router may not send to the address.
	Refusal string `json:"refusal,omitempty"`
}

// A Status says what happens to the message at a step, or below it.
type Status string

// The statuses. All but the last two are also results of a trace.
const (
	Delivered Status = "delivered"
	Waits     Status = "waits"
	Discarded Status = "discarded" // accepted, although no receiver gets it
	Released  Status = "released"
	Refused   Status = "refused"
	Unknown   Status = "unknown"
	None      Status = "none"    // there is no receiver
	Skipped   Status = "skipped" // the message does not go this way
)

// TooSlow is the reason for a Skipped step whose receiver has exceeded the slow-receiver timeout.
const TooSlow = "it is skipped as too slow"

// AttachPaused is the wait reason of senders whose attach is not answered while their address is being changed.
const AttachPaused = "attach-paused"

// The choices among the steps below a step.
const (
	All = "all"
	One = "one"
)

// The kinds of steps.
const (
	Router       = "router"
	EdgeRouter   = "edge router"
	Address      = "address"
	Fallback     = "fallback"
	Exchange     = "exchange"
	Binding      = "binding"
	Alternate    = "alternate"
	Subscription = "subscription"
	LinkRoute    = "link route"
	Broker       = "broker"
	Receiver     = "receiver"
	Access       = "user"
	Omitted      = "omitted"
)

// A Step is a place that the message passes or reaches.
type Step struct {
	Kind   string `json:"kind"`
	Name   string `json:"name"`
	Detail string `json:"detail,omitempty"` // for people; describe adds the figures of the fields below
	Status Status `json:"status,omitempty"`
	Reason string `json:"reason,omitempty"` // for Status, if the cause is at this step
	Choice string `json:"choice,omitempty"`

	RTT        float64 `json:"rttMs,omitempty"` // from the previous router
	Connection uint64  `json:"connection,omitempty"`
	User       string  `json:"user,omitempty"`
	Selector   string  `json:"selector,omitempty"`
	Credit     *int    `json:"credit,omitempty"`
	Unsettled  int     `json:"unsettled,omitempty"`
	Waiting    int     `json:"waiting,omitempty"`
	Count      int     `json:"count,omitempty"` // of the receivers that an omitted step stands for, and that would get the message

	// WaitReasons say why the present senders of an address wait, as the management attribute waitReason does.
	WaitReasons []string `json:"waitReasons,omitempty"`

	Steps []*Step `json:"steps,omitempty"`

	// The following fields are cleared when the trace is finished.
	Next      *Arrival `json:"next,omitempty"`      // the router to ask for the rest of this step, and the message's arrival there
	Otherwise *Verdict `json:"otherwise,omitempty"` // if no step below takes the message
}

// A Verdict is a status and its reason.
type Verdict struct {
	Status Status `json:"status"`
	Reason string `json:"reason"`
}

// Set gives the step a status whose cause lies at this step, with the reason.
func (s *Step) Set(status Status, format string, args ...any) {
	s.Status, s.Reason = status, fmt.Sprintf(format, args...)
}

func (s *Step) isRouter() bool { return s.Kind == Router || s.Kind == EdgeRouter }

// walk calls f for s and all steps below it, in order.
func (s *Step) walk(f func(*Step)) {
	f(s)
	for _, below := range s.Steps {
		below.walk(f)
	}
}

// describe completes Detail.
func (s *Step) describe() {
	var parts []string
	add := func(wanted bool, format string, args ...any) {
		if wanted {
			parts = append(parts, fmt.Sprintf(format, args...))
		}
	}
	add(s.RTT > 0, "RTT %s ms", strconv.FormatFloat(s.RTT, 'f', -1, 64))
	add(s.Connection > 0, "connection %d", s.Connection)
	add(s.User != "", "user %s", s.User)
	add(s.Detail != "", "%s", s.Detail)
	add(s.Selector != "", "selector %s", s.Selector)
	if s.Credit != nil {
		add(true, "credit %d", *s.Credit)
	}
	add(s.Unsettled > 0, "%d unsettled", s.Unsettled)
	add(s.Waiting > 0, "%d waiting", s.Waiting)
	add(len(s.WaitReasons) > 0, "senders wait: %s", strings.Join(s.WaitReasons, " and "))
	ways := 0
	for _, below := range s.Steps {
		if below.Status == Delivered || below.Status == Waits || below.Status == Unknown {
			ways++
		}
	}
	add(ways > 1 && s.Choice != "", "to %s of these", s.Choice)
	s.Detail = strings.Join(parts, ", ")
}

// Clip bounds a text that a client has chosen.
func Clip(text string) string {
	const maxRunes = 256
	if clipped := fmt.Sprintf("%.*s", maxRunes, text); len(clipped) < len(text) {
		return clipped + "…"
	}
	return text
}
