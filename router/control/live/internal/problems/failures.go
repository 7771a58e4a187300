package problems

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"sync"

	"sluice/router/control/live/internal/failures"
	"sluice/router/control/measure"
)

// failingMessages returns one finding for each address whose messages keep failing. If the failures happen at a receiver of
// this router, the problem names that receiver. Otherwise it describes the outcomes that the senders see.
func failingMessages(s *Snapshot) (list []finding) {
	wildcards := sync.OnceValue(s.unmatchedWildcards)
	aborted := make(map[string]bool) // stuckReceivers explains the timeouts at these addresses
	for i := range s.Links {
		if l := &s.Links[i]; l.Stuck != nil && l.Stuck.Abort != nil {
			aborted[AddressText(l.Key)] = true
		}
	}
	byAddress := func(r *failures.Report) (string, bool) {
		return r.Address, !aborted[r.Address] || r.Receiver.Outcome != "timed out"
	}
	for _, group := range groupBy(s.Failing, byAddress) {
		oldest := slices.MinFunc(group, func(a, b *failures.Report) int { return a.Since.Compare(b.Since) })
		list = append(list, finding{key: oldest.Address, since: oldest.Since, describe: func() measure.Problem {
			if len(group) == 1 && oldest.Symptom == failures.AtSenders {
				return s.failingAtSenders(oldest, wildcards())
			}
			return s.failingAtReceivers(group)
		}})
	}
	return list
}

// mostlyFails reports whether more than half of the deliveries to an address, or to one receiver, have failed.
func mostlyFails(r *failures.Report) bool {
	return 2*r.Counts[failures.FailedAttempts] > r.Counts[failures.Attempts]
}

// mostlyFailing returns the addresses and the connections' receivers whose deliveries mostly fail. Link is 0 in each key.
func (s *Snapshot) mostlyFailing() map[failures.Subject]bool {
	subjects := make(map[failures.Subject]bool)
	for i := range s.Failing {
		if r := &s.Failing[i]; mostlyFails(r) {
			subjects[failures.Subject{Address: r.Address, Connection: r.Connection}] = true
		}
	}
	return subjects
}

func aboutFailures(r *failures.Report, party failures.Party) measure.Problem {
	p := measure.Problem{Type: "router.address", Entity: "M0" + r.Example, Name: r.Address, Address: r.Example}
	if party.Container != "" {
		p.Peers = []string{party.Container}
	}
	return p
}

func partyText(p failures.Party) string {
	if p.User != "" && p.User != "anonymous" && p.Container != "" {
		return fmt.Sprintf("user %s (%s)", Short(p.User), Short(p.Container))
	}
	return fmt.Sprintf("%s (user %s)", Short(cmp.Or(p.Container, "a client")), Short(p.User))
}

// seeBalance returns the command that shows the balance of an address at all routers.
func (s *Snapshot) seeBalance(r *failures.Report) string {
	command := seeTraffic
	if !r.IsGroup() {
		command = withPattern(command, r.Address)
	}
	if s.meshed() {
		command += " --all"
	}
	return command
}

// failingAtReceivers describes the failures at this router's receivers of one address. The group holds the reports
// of that address, beginning with the one about the address as a whole, if there is one.
func (s *Snapshot) failingAtReceivers(group []*failures.Report) measure.Problem {
	r := group[0]
	receivers := group
	if r.Link == 0 {
		receivers = group[1:]
	}
	who := "receivers have"
	if len(receivers) > 0 {
		r = slices.MaxFunc(receivers, func(a, b *failures.Report) int {
			return cmp.Compare(a.Counts[failures.FailedAttempts], b.Counts[failures.FailedAttempts])
		})
		who = "a receiver has"
	}
	if r.Broker {
		who = "a broker has"
	}
	p := aboutFailures(r, r.Receiver)
	p.Connection, p.Explains = r.Connection, []string{failingCause(r.Address)}
	if group[0].Link == 0 && mostlyFails(group[0]) {
		p.Explains = append(p.Explains, backlogCause(r.Address))
	}
	p.Text = fmt.Sprintf("%s failed %d of the last %d deliveries from %q at router %s",
		who, r.Counts[failures.FailedAttempts], r.Counts[failures.Attempts], Short(r.Address), s.ID)
	if len(receivers) > 1 {
		p.Text += fmt.Sprintf("; that is the worst of %d failing receivers", len(receivers))
	}
	p.Advice = "Fix or stop that receiver. A work queue tries each job again for its retrySeconds; " +
		"elsewhere, reject a poison message that keeps returning, or limit its deliveries"
	switch {
	case group[0].Symptom == failures.Poison:
		p.Text = fmt.Sprintf("a poison message keeps returning to %q at router %s, and has failed %s lately",
			Short(r.Address), s.ID, Count(group[0].Counts[failures.RepeatedAttempts], "more time"))
		p.Advice = "Have the receiver reject it, or give its queue a delivery limit"
	case r.Broker:
		p.Advice = "Check whether the broker's queue is full, and read the broker's log"
	case r.Receiver.Outcome == "lost":
		p.Advice = "Find out why that receiver crashes or disconnects before it settles"
	case r.Receiver.Outcome == "timed out":
		p.Advice = "Find out why that receiver hangs, or raise unsettledTimeoutSeconds on the address"
	case r.Receiver.Outcome == "rejected":
		p.Advice = "Fix or stop that receiver, or correct the messages"
		if s.reportsDeadLetters(r.Address) {
			p.Cause = deadLettersCause(r.Address)
		}
	}
	p.Text += "; " + lastAttemptText(r.Receiver)
	if r.Receiver.MessageID != "" {
		p.Text += "; its message ID is " + r.Receiver.MessageID
	}
	p.Advice, p.Command = p.Advice+". See the outcomes", s.seeBalance(r)
	return p
}

func lastAttemptText(p failures.Party) string {
	switch {
	case p.Outcome == "lost":
		return partyText(p) + " left without settling the last one"
	case p.Outcome == "timed out":
		return "the last one timed out at " + partyText(p)
	case p.Error == "":
		return fmt.Sprintf("%s %s the last one", partyText(p), p.Outcome)
	}
	return fmt.Sprintf("%s %s the last one with %s", partyText(p), p.Outcome, errorText(p.Error))
}

type failedOutcome struct {
	counter      int
	word, advice string
}

var failedOutcomes = []failedOutcome{
	{failures.Rejected, "rejected", "The sender has received the error, unless the messages went to a dead-letter address. Correct the messages or their receivers"},
	{failures.Released, "released", "Check that a receiver is attached, and why it returns them"},
	{failures.Modified, "modified", "Check whether the receivers return them, crash or time out"},
	{failures.Expired, "expired", "Their ttl ran out while they waited. Add receivers, speed them up, or raise the ttl"},
	{failures.Dropped, "dropped", "The sender is not told. Check that the receivers are attached and keep up"},
}

func (s *Snapshot) failingAtSenders(r *failures.Report, wildcards []unmatchedWildcard) measure.Problem {
	var parts []string
	for _, o := range failedOutcomes {
		if n := r.Counts[o.counter]; n > 0 {
			parts = append(parts, fmt.Sprint(n, " ", o.word))
		}
	}
	worst := slices.MaxFunc(failedOutcomes, func(a, b failedOutcome) int {
		return cmp.Compare(r.Counts[a.counter], r.Counts[b.counter])
	})
	undelivered := worst.counter == failures.Released || worst.counter == failures.Dropped

	p := aboutFailures(r, r.Sender)
	p.Cause = failingCause(r.Address)
	p.Advice = worst.advice
	what := "messages to"
	why := ""
	switch {
	case r.Address == failures.Replies:
		p.Heading = "Replies keep failing"
		what = "replies to addresses such as"
		if undelivered {
			p.Advice = "Their requesters have left or do not read. Speed up the service, or raise the requesters' timeout"
		}
	case r.Address == failures.Unreceived:
		p.Heading = "Messages to many addresses keep failing"
		what = "messages to new addresses such as"
		p.Advice = s.noReceiverAdvice(r.Example, wildcards)
	case undelivered && s.forbids(r.Address) && !s.Directory.HasReceivers(r.Address):
		why = ", and " + s.uplinkRefusalText(r.Address)
		p.Advice = allowTarget
	case undelivered && !s.isTopic(r.Address) && !s.Directory.HasReceivers(r.Address):
		why, p.Advice = ", and it knows no receiver", s.noReceiverAdvice(r.Address, wildcards)
	}
	p.Text = fmt.Sprintf("%d of the last %d %s %q have failed at router %s (%s)%s",
		r.Counts.Failed(), r.Counts.Ended(), what, Short(r.Example), s.ID, strings.Join(parts, ", "), why)
	if r.Sender.User != "" {
		p.Text += "; " + partyText(r.Sender) + " sent the last one"
	}
	if r.Sender.Error != "" && worst.counter == failures.Rejected {
		p.Text += ", which failed with " + errorText(r.Sender.Error)
	}
	p.Advice, p.Command = p.Advice+". See the outcomes", s.seeBalance(r)
	return p
}

func (s *Snapshot) noReceiverAdvice(name string, wildcards []unmatchedWildcard) string {
	if advice := s.spellingAdvice(name, wildcards); advice != "" {
		return advice
	}
	if similar := s.Directory.Similar(name); similar != "" {
		return didYouMean(similar)
	}
	return "Start a receiver, or correct the sender's address"
}
