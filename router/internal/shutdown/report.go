package shutdown

import (
	"cmp"
	"maps"
	"slices"

	"github.com/rs/zerolog"

	"sluice/links"
	"sluice/router/address"
	"sluice/router/address/reserved"
	"sluice/router/address/subscription"
	"sluice/router/control/live"
	"sluice/router/forward"
)

// maxLoggedAddresses is how many addresses get a line of their own for each message in the log.
const maxLoggedAddresses = 10

// report logs how many jobs were handed over, became dead letters or are lost. It then logs the total number of other
// undelivered messages, and the addresses that have the most. It returns the number of jobs that are lost or have no outcome.
func (s *shutdown) report() (lostJobs int) {
	s.jobs.logSaved(s.Log)
	lost, unsettled := s.jobs.dropRest(s.Log)
	s.logUndelivered(unsettled)
	return sum(lost) + sum(unsettled)
}

// logUndelivered logs the undelivered messages other than the given unsettled jobs.
func (s *shutdown) logUndelivered(unsettled map[string]int) {
	counts := s.State.Undelivered()
	for name, n := range unsettled {
		counts[name] -= n
	}
	maps.DeleteFunc(counts, func(_ string, n int) bool { return n <= 0 })
	total := sum(counts)
	if total == 0 {
		return
	}
	s.Log.Warn().Int("messages", total).Int("addresses", len(counts)).
		Msg("stopping with undelivered messages, which are lost unless their senders resend them")
	names := largestFirst(counts)
	for _, name := range names[:min(len(names), maxLoggedAddresses)] {
		s.Log.Warn().Str("address", name).Int("messages", counts[name]).Msg("undelivered at shutdown")
	}
}

// logSaved logs for each queue how many jobs were handed over or set aside.
func (r *rescue) logSaved(log *zerolog.Logger) {
	taken := make(map[string]int)
	left := make(map[string]int)
	setAside := make(map[string]int)
	for a, q := range r.queues {
		q.offers.abandon()
		name := queueName(a)
		taken[name] += q.offers.taken
		left[name] += q.left
		setAside[name] += q.setAside
	}
	logCounts(log.Info, "jobs", taken, "unfinished jobs were handed over to a neighbouring router")
	logCounts(log.Info, "jobs", left, "other routers were asked to keep the unfinished jobs that they had received")
	logCounts(log.Warn, "jobs", setAside, "unfinished jobs were set aside as dead letters with the reason shutdown")
}

// dropRest drops the jobs that are still queued, and logs for each queue how many jobs are lost, and how many have no outcome
// from their worker, which may yet process them. It returns both by the names of the queues.
func (r *rescue) dropRest(log *zerolog.Logger) (lost, unsettled map[string]int) {
	lost = make(map[string]int)
	unsettled = make(map[string]int)
	drop := func(a *forward.Address) { lost[queueName(a)] += a.Control().DropJobs() }
	r.state.Shared.Table.Active(drop)
	CountUnsettledJobs(r.state, func(a links.Address, n int) { unsettled[queueName(a)] += n })
	r.state.Shared.Table.Active(drop) // workers may have returned some meanwhile
	for a, q := range r.queues {
		name := queueName(a)
		elsewhere := min(q.recalled, lost[name])
		lost[name] -= elsewhere
		unsettled[name] += elsewhere
	}
	logCounts(log.Error, "jobs", lost,
		"jobs are lost at shutdown: no worker or reader of dead letters took them in time, and no sender will resend them")
	logCounts(log.Error, "unsettled", unsettled,
		"jobs have no outcome at shutdown: they are lost unless the receivers that have them finish them")
	return lost, unsettled
}

func sum(counts map[string]int) (total int) {
	for _, n := range counts {
		total += n
	}
	return total
}

// CountUnsettledJobs calls add for the jobs that have left their queue, have no outcome, and would end with the router.
func CountUnsettledJobs(state *live.State, add func(queue links.Address, n int)) {
	eachSender(state, func(s *links.Sender) { s.CountJobs(add) })
}

// queueName returns the name of a work queue as State.Undelivered has it.
func queueName(a links.Address) string {
	name, _ := address.ParseKey(a.(*forward.Address).Key)
	return subscription.PublicName(reserved.PublicText(name))
}

// largestFirst returns the names whose counts are above 0.
func largestFirst(counts map[string]int) []string {
	names := slices.SortedFunc(maps.Keys(counts), func(a, b string) int { return cmp.Or(counts[b]-counts[a], cmp.Compare(a, b)) })
	return slices.DeleteFunc(names, func(name string) bool { return counts[name] <= 0 })
}

// logCounts logs a line for each of the queues with the largest counts. One more line has the sum of all other queues, and the total.
func logCounts(begin func() *zerolog.Event, field string, counts map[string]int, text string) {
	names := largestFirst(counts)
	total, others := 0, 0
	for i, name := range names {
		total += counts[name]
		if i < maxLoggedAddresses {
			begin().Str("address", name).Int(field, counts[name]).Msg(text)
		} else {
			others += counts[name]
		}
	}
	if others > 0 {
		begin().Int("otherAddresses", len(names)-maxLoggedAddresses).Int(field, others).Int("total", total).Msg(text)
	}
}
