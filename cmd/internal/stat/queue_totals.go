package stat

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	"sluice/cmd/internal/management"
	"sluice/router/address"
	"sluice/router/address/subscription"
	"sluice/router/control/measure"
	"sluice/router/control/schema"
)

// This file adds up the entities "traffic" of several routers to one row for each work queue. Each of their figures counts
// a job or a worker at one router only: a waiting job where it is queued, a job in progress at its worker's router, and a
// job under way at its sender's router.

// queueAttributes are the keys of a row, in the order of addressTotal.row.
var queueAttributes = []string{
	"address", "waiting", "inProgress", "retrying", "workers", "oldestSeconds", "deadLetters", "deadLetterAddress", "complete",
	"storedJobs", "storedBytes",
}

// trafficQuery reads the figures of a router's addresses.
var trafficQuery = management.Query{Type: schema.Prefix + "traffic", Wanted: []string{
	"address", "dynamic", "linkRouted", "workQueueSettings", "receivers", "brokerReceivers", "waiting", "unsettled", "underWay",
	"retrying", "oldestJobSeconds", "deadLetters", "storedJobs", "storedBytes",
}}

// sectionQuery reads the address sections of a router's configuration.
var sectionQuery = management.Query{
	Type:   schema.Prefix + "router.config.address",
	Wanted: []string{"prefix", "pattern", "workQueue", "singleActive", "messageGroups", "deadLetterAddress", "acceptWhen"},
}

// subscriptionQuery reads the named subscriptions, which are work queues even while they have no traffic.
var subscriptionQuery = management.Query{
	Type: schema.Prefix + "subscription", Wanted: []string{"key", "kind"},
	Selection: management.Selection{Where: []management.Condition{{Attributes: []string{"kind"}, In: []string{"shared"}}}},
}

// unreachableQuery reads the routers that a router misses at this moment.
var unreachableQuery = management.Query{Type: schema.Prefix + "router", Attributes: []string{"unreachableRouters"}}

// An addressTotal is the sum of one address over all routers. It is also kept for an address that is no work queue, because
// a later router may say that it is one.
type addressTotal struct {
	isQueue                                        bool
	deadLetterAddress                              string
	queued, retrying, unsettled, underWay, workers int64 // queued includes retrying
	oldestSeconds, deadLetters                     int64
	storedJobs, storedBytes                        int64
}

// A section is an address section of a router's configuration.
type section struct {
	name, deadLetterAddress string // name is the prefix or the pattern
	pattern                 address.Pattern
	isQueue, stores         bool
	declares                bool // it declares the subscription with its name, and applies to no address
}

// A queueReport is the answer of one router.
type queueReport struct {
	traffic  []Record
	sections []section
	named    []string // the names of its named subscriptions
	absent   []string // IDs of the routers that it misses
}

// queueTotals collects the reports of all routers.
type queueTotals struct {
	addresses map[string]*addressTotal
	sections  map[address.Pattern]section // of work queues
	used      map[address.Pattern]bool    // the sections that apply to a listed address
	absent    map[string]bool
	stores    bool // some router has stored jobs, or a section with acceptWhen: stored
}

// combineQueues returns one row for each work queue. It fails only if no router has answered.
func combineQueues(ctx context.Context, l *Look, routers []Router) (*management.Page, error) {
	whole := l.Scope != nil && l.Scope.WholeMesh()
	totals, failed := askForQueues(ctx, routers, wordsOf(l.Filter), whole)
	var answered []string
	var running []Router
	for i, r := range routers {
		delete(totals.absent, r.ID)
		if failed[i] == nil {
			answered = append(answered, r.ID)
			running = append(running, r)
		}
	}
	if len(answered) == 0 {
		return nil, failed[0]
	}
	for i, err := range failed {
		if err != nil {
			l.Failed = append(l.Failed, l.of(&source{Router: routers[i], err: err}))
		}
	}
	for _, id := range slices.Sorted(maps.Keys(totals.absent)) {
		l.Failed = append(l.Failed, fmt.Errorf("router %s cannot be reached; see \"sluice stat problems --all\"", id))
	}
	if whole && totals.stores {
		l.noteStopped(ctx, running, "; any stored jobs on its disk are not counted")
	}
	complete := whole && len(l.Failed) == 0
	page := totals.page(complete)
	switch {
	case !complete:
		l.Notes = append(l.Notes, "only the queues, jobs and workers at "+routerList(answered)+" are counted")
	case len(page.Rows) == 0:
		subject := "no address"
		if l.Filter != "" {
			subject = "no matching address"
		}
		l.Notes = append(l.Notes, subject+" is a work queue; \"sluice guide work-queues\" shows how to configure one, "+
			"and \"sluice stat traffic --all\" shows the other addresses")
	}
	return page, nil
}

// routerList names the first few of several routers.
func routerList(ids []string) string {
	const maxNamed = 5
	switch {
	case len(ids) == 1:
		return "router " + ids[0]
	case len(ids) > maxNamed:
		return fmt.Sprintf("routers %s and %d more", strings.Join(ids[:maxNamed], ", "), len(ids)-maxNamed)
	}
	return "routers " + strings.Join(ids, ", ")
}

// askForQueues asks all routers at the same time. It returns the error of each router. The totals omit the routers that fail.
func askForQueues(ctx context.Context, routers []Router, words []string, findAbsent bool) (*queueTotals, []error) {
	totals := &queueTotals{
		addresses: make(map[string]*addressTotal), sections: make(map[address.Pattern]section),
		used: make(map[address.Pattern]bool), absent: make(map[string]bool),
	}
	failed := make([]error, len(routers))
	var mu sync.Mutex // guards totals
	askEach(routers, func(i int) {
		report, err := readQueues(ctx, routers[i], words, findAbsent)
		if err != nil {
			failed[i] = unsupported(err, "this router does not report its work queues") // Qpid Dispatch
			return
		}
		mu.Lock()
		defer mu.Unlock()
		totals.add(report)
	})
	return totals, failed
}

// wordsOf returns parts of a filter pattern that occur in the name of each queue that matches it. They also occur in each address
// of a section that matches, which tells whether that section is in use. So they contain no wildcard and no separator.
func wordsOf(pattern string) []string {
	words := strings.FieldsFunc(pattern, func(r rune) bool { return strings.ContainsRune("*?#/.", r) })
	words = slices.DeleteFunc(words, func(w string) bool { return strings.Contains("$share", strings.ToLower(w)) }) // in no attribute
	return words[:min(len(words), maxConditions)]
}

// containing restricts a query to the rows in which each of the words occurs in one of the attributes.
func containing(q management.Query, words []string, attributes ...string) management.Query {
	q.Where = slices.Clone(q.Where)
	for _, word := range words {
		q.Where = append(q.Where, management.Condition{Attributes: attributes, Contains: []string{word}})
	}
	return q
}

// readQueues may leave out the queues whose names lack one of the words.
func readQueues(ctx context.Context, r Router, words []string, findAbsent bool) (*queueReport, error) {
	traffic, err := readAll(ctx, r, containing(trafficQuery, words, "address"))
	if err != nil {
		return nil, err
	}
	report := &queueReport{traffic: traffic}
	sections, err := readAll(ctx, r, sectionQuery)
	if err != nil {
		return nil, err
	}
	for i := range sections {
		report.sections = append(report.sections, sectionOf(&sections[i]))
	}
	subscriptions, err := readAll(ctx, r, containing(subscriptionQuery, words, "address", "share"))
	if err != nil {
		return nil, err
	}
	for _, s := range subscriptions {
		if name, ok := measure.SubscriptionSource(s.text("key")); ok {
			report.named = append(report.named, name)
		}
	}
	if !findAbsent {
		return report, nil
	}
	report.absent, err = readAbsent(ctx, r)
	return report, err
}

// readAbsent returns the IDs of the routers that r misses.
func readAbsent(ctx context.Context, r Router) (ids []string, err error) {
	self, err := readAll(ctx, r, unreachableQuery)
	for i := range self {
		ids = append(ids, self[i].texts("unreachableRouters")...)
	}
	return ids, err
}

// readAll returns the rows of all pages of a query.
func readAll(ctx context.Context, r Router, q management.Query) (rows []Record, err error) {
	for page, err := range q.Run(ctx, r.Node) {
		if err != nil {
			return nil, err
		}
		rows = append(rows, records(r.ID, page)...)
	}
	return rows, nil
}

// sectionOf returns a section with a zero pattern, which matches nothing, if the router's pattern is not valid.
func sectionOf(r *Record) section {
	s := section{name: r.text("pattern"), deadLetterAddress: r.text("deadLetterAddress"), isQueue: r.yes("workQueue") || r.yes("singleActive") || r.yes("messageGroups")}
	parse := address.ParsePattern
	if s.name == "" {
		s.name = r.text("prefix")
		parse = address.ParsePrefix
	}
	s.pattern, _ = parse(s.name)
	s.stores = r.text("acceptWhen") == "stored"
	_, s.declares = subscription.ParsePublic(s.name)
	return s
}

func (t *queueTotals) add(report *queueReport) {
	for _, id := range report.absent {
		t.absent[id] = true
	}
	var sections address.Tree[section]
	declared := make(map[string]section)
	for _, s := range report.sections {
		t.stores = t.stores || s.stores
		if s.declares {
			declared[s.name] = s
		}
		if s.pattern.IsZero() || s.declares {
			continue
		}
		sections.Insert(s.pattern, s)
		if s.isQueue {
			t.sections[s.pattern] = s
		}
	}
	for _, name := range report.named {
		total := t.totalOf(name)
		total.isQueue = true
		total.deadLetterAddress = cmp.Or(total.deadLetterAddress, declared[name].deadLetterAddress)
	}
	for i := range report.traffic {
		r := &report.traffic[i]
		name := r.text("address")
		if r.yes("dynamic") || r.yes("linkRouted") || name == "(other addresses)" || name == "(other topics)" {
			continue
		}
		total := t.totalOf(name)
		total.addFigures(r)
		t.stores = t.stores || total.storedJobs > 0
		// A router keeps the counters of a queue for a while after its last use, but reports no settings with them.
		s, _ := sections.Match(name)
		if settings, ok := management.Plain(r.get("workQueueSettings")).(map[string]any); ok {
			s.isQueue = true
			s.deadLetterAddress, _ = settings["deadLetterAddress"].(string)
			total.deadLetterAddress = cmp.Or(s.deadLetterAddress, total.deadLetterAddress)
		}
		if s.isQueue {
			total.isQueue = true
			total.deadLetterAddress = cmp.Or(total.deadLetterAddress, s.deadLetterAddress)
			t.used[s.pattern] = true
		}
	}
}

// totalOf returns the total of an address, which it creates if necessary.
func (t *queueTotals) totalOf(name string) *addressTotal {
	if t.addresses[name] == nil {
		t.addresses[name] = new(addressTotal)
	}
	return t.addresses[name]
}

// addFigures adds the row of one router.
func (t *addressTotal) addFigures(r *Record) {
	figure := func(name string) int64 {
		n, _ := r.number(name)
		return int64(n)
	}
	t.queued += figure("waiting")
	t.retrying += figure("retrying")
	t.unsettled += figure("unsettled")
	t.underWay += figure("underWay")
	t.workers += figure("receivers") + figure("brokerReceivers")
	t.deadLetters += figure("deadLetters")
	t.storedJobs += figure("storedJobs")
	t.storedBytes += figure("storedBytes")
	t.oldestSeconds = max(t.oldestSeconds, figure("oldestJobSeconds"))
}

// page returns the rows of the queues in use, and an empty row for each other section that configures queues.
func (t *queueTotals) page(complete bool) *management.Page {
	maps.DeleteFunc(t.addresses, func(_ string, total *addressTotal) bool { return !total.isQueue })
	for pattern, s := range t.sections {
		if !t.used[pattern] && t.addresses[s.name] == nil {
			t.addresses[s.name] = &addressTotal{deadLetterAddress: s.deadLetterAddress}
		}
	}
	page := &management.Page{Attributes: queueAttributes}
	for _, name := range slices.Sorted(maps.Keys(t.addresses)) {
		page.Rows = append(page.Rows, t.addresses[name].row(name, complete))
	}
	return page
}

// row returns the values of queueAttributes. A value is nil if it does not apply.
func (t *addressTotal) row(name string, complete bool) []any {
	queued := t.queued
	if complete { // the other jobs under way are in transit; with a router missing, its workers might have them
		queued = max(queued, t.underWay+t.storedJobs-t.unsettled)
	}
	var oldest, deadLetterAddress any
	if queued+t.unsettled > 0 {
		oldest = t.oldestSeconds
	}
	if t.deadLetterAddress != "" {
		deadLetterAddress = t.deadLetterAddress
	}
	return []any{name, max(queued-t.retrying, 0), t.unsettled, t.retrying, t.workers, oldest, t.deadLetters, deadLetterAddress, complete, t.storedJobs, t.storedBytes}
}
