package stat

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strconv"
	"time"

	"sluice/cmd/internal/management"
	"sluice/cmd/internal/platform"
	"sluice/router/address/subscription"
	"sluice/router/control/measure"
	"sluice/router/control/schema"
	"sluice/router/control/triage"
)

// A problem is a row of "stat problems".
type problem struct {
	triage.Report
	heading, advice, command string
	buffered                 bool
}

func problemOf(r *Record) *problem {
	integer := func(attribute string) int64 {
		n, _ := r.number(attribute)
		return int64(n)
	}
	p := &problem{heading: r.text("heading"), buffered: r.yes("buffered"), advice: r.text("advice"), command: r.text("command"), Report: triage.Report{
		Router: r.Router, Kind: measure.ProblemKind(r.text("kind")), Text: r.text("text"), Others: integer("others"), SlowWorkers: r.yes("slowWorkers"),
		Critical: r.yes("critical"), Partial: r.yes("partial"), Rank: integer("rank"), Since: integer("since"), Waiting: integer("waiting"),
		Cause: r.text("cause"), Explains: r.texts("explains"), Address: r.text("address"), Subject: r.text("subject"),
	}}
	if id, ok := r.number("connectionId"); ok {
		p.Connection = strconv.FormatUint(uint64(id), 10)
	}
	return p
}

// diagnosis returns what a waiting sender is told.
func (p *problem) diagnosis() string {
	switch p.Kind {
	case measure.AbsentSubscription: // the wait is deliberate, so the sender is told how to end it
		return "Subscription without a worker: " + p.Text + ". " + p.advice + ": " + platform.LocalCommand(p.command)
	case measure.DeadLetters: // the sender has already been told what the heading says
		return "Dead letters: " + p.Text
	}
	return p.heading + ": " + p.Text
}

// concerns reports whether p is about an address, or about a named subscription that gets the messages of that address.
func (p *problem) concerns(address string) bool {
	s, named := subscription.ParsePublic(p.Address)
	return p.Address == address || (named && s.Address != "" && s.Matches(address))
}

// blocks reports whether p can make a sender to its address wait now. connection is the number of that sender's connection.
// Past losses, refusals of other clients and the like cannot.
func (p *problem) blocks(connection string) bool {
	if p.buffered {
		return false
	}
	switch p.Kind {
	case measure.NoReceivers, measure.AbsentSubscription, measure.StuckReceiver, measure.StuckGroup, measure.SlowSubscriber,
		measure.WaitingStream, measure.RedeliveryQuota, measure.SlowFilters, measure.FailingAutoLink, measure.RefusedTopic, measure.WrongSpelling:
		return true
	case measure.FullAddress, measure.Spool, measure.UnsettledLimit: // with a connection, they are limits of one sender
		return p.Connection == "" || p.Connection == connection
	case measure.FailingMessages: // with a cause, it only counts the outcomes that senders have had
		return p.Cause == ""
	}
	return false
}

// Diagnose returns the heading and text of the first entry of "sluice stat problems" that can block a sender to an address,
// on the connection with the given number. It returns "" if there is none. The text is escaped, because it contains names that
// other clients have chosen.
func Diagnose(ctx context.Context, routers []Router, address, connection string) (string, error) {
	var all []*item
	look := &Look{Options: Options{View: Problems, Format: JSON}, Out: io.Discard}
	look.everyProblem = func(items []*item) []*item {
		all = items
		return nil
	}
	if err := look.Run(ctx, routers); err != nil {
		return "", err
	}
	effects := slices.DeleteFunc(slices.Clone(all), func(i *item) bool {
		return !i.problem.concerns(address) || !i.problem.blocks(connection)
	})
	for _, root := range look.listProblems(all) {
		if slices.ContainsFunc(effects, func(i *item) bool { return root.problem.AccountsFor(&i.problem.Report) }) {
			return management.Printable(root.problem.diagnosis()), nil
		}
	}
	return "", nil
}

// AbsentSubscription describes a subscription to the topic that has no worker and holds up the router's publishers, or returns "".
// Unlike Diagnose, it does not wait for the absence to become a problem. The text is escaped.
func AbsentSubscription(ctx context.Context, r Router, topic string) string {
	q := management.Query{Type: schema.Prefix + "subscription", Wanted: []string{"key", "lifetime", "holdsPublishers", "absentSeconds", "endsInSeconds"}}
	q.Where = []management.Condition{{Attributes: []string{"holdsPublishers"}, In: []string{"true"}}}
	rows, _ := readAll(ctx, r, q)
	i := slices.IndexFunc(rows, func(s Record) bool { return s.yes("holdsPublishers") && measure.Subscribes(s.text("key"), topic) })
	if i < 0 {
		return ""
	}
	s := &rows[i]
	seconds := func(attribute string) time.Duration {
		n, _ := s.number(attribute)
		return time.Duration(n) * time.Second
	}
	name, _ := measure.SubscriptionSource(s.text("key"))
	text := fmt.Sprintf("Publishers wait for the %s subscription %q, which has had no worker for %v", s.text("lifetime"), name, seconds("absentSeconds"))
	if left := seconds("endsInSeconds"); left > 0 {
		text += fmt.Sprintf(" and ends in %v; \"sluice manage unsubscribe\" ends it now", left)
	}
	return management.Printable(text)
}

// maxSearchedLinks is the largest number of links at which SenderWait searches a router, which has to visit all of them.
const maxSearchedLinks = 10_000

// A Wait describes a sending link that is held up. It is zero if the router does not say.
type Wait struct {
	SpoolFull   bool   // the router's disk has no room for the address
	SpoolFails  bool   // the router cannot write to its disk
	Connection  string // the number of the link's connection
	DeadLetters string // the dead-letter address at which the link's jobs wait
	Durable     bool   // the link's jobs are durable, so the queue does not accept them on arrival
	RateLimited bool   // the link's user has reached maxMessagesPerSecond
}

// SenderWait returns the Wait of the sending link with this name.
func SenderWait(ctx context.Context, c management.Caller, link string) Wait {
	size := management.Query{Type: schema.Prefix + "router", Attributes: []string{"linkCount"}}
	for page, err := range size.Run(ctx, c) {
		if err != nil || len(page.Rows) == 0 {
			return Wait{}
		}
		if n, _ := asNumber(page.Objects()[0].Map()["linkCount"]); n > maxSearchedLinks {
			return Wait{}
		}
	}
	own := management.Query{Type: schema.Prefix + "router.link", Wanted: []string{"linkName", "connectionId", "waitReason", waitsForAddress}}
	own.Where = []management.Condition{{Attributes: []string{"linkName"}, In: []string{link}}}
	for page, err := range own.Run(ctx, c) {
		if err != nil {
			return Wait{}
		}
		for _, o := range page.Objects() {
			m := o.Map()
			if m["linkName"] != link {
				continue
			}
			wait := Wait{Durable: m["waitReason"] == "durable-job", RateLimited: m["waitReason"] == "rate-limit"}
			wait.SpoolFull, wait.SpoolFails = m["waitReason"] == "spool-full", m["waitReason"] == "spool-failing"
			wait.Connection, _ = m["connectionId"].(string)
			if m["waitReason"] == "dead-letter" {
				key, _ := m[waitsForAddress].(string)
				wait.DeadLetters = split(key).address
			}
			return wait
		}
	}
	return Wait{}
}
