package problems

import (
	"fmt"
	"slices"
	"time"

	"sluice/router/address/subscription"
	"sluice/router/control/measure"
	"sluice/router/control/schema"
	"sluice/router/spool"
)

const (
	// nearlyFullPercent is the use of the spool from which it is reported. A single queue gets 70 %.
	nearlyFullPercent = 60
	// damageTime is for how long damage is reported.
	damageTime = 24 * time.Hour
)

// aboutSpool returns the single finding about the spool of this router that has the given key.
func (s *Snapshot) aboutSpool(key string, critical bool, text, advice, command string) []finding {
	return []finding{{key: key, describe: func() measure.Problem {
		return measure.Problem{Type: "router", Entity: s.ID, Name: s.ID, Critical: critical, Text: text, Advice: advice, Command: s.here(command)}
	}}}
}

// mebibytes returns a size for people, rounded down to whole MiB.
func mebibytes(n int64) string { return schema.FormatBytes(n &^ (1<<20 - 1)) }

func failingSpool(s *Snapshot) []finding {
	i := slices.IndexFunc(s.Spool.Queues, func(q spool.QueueStatus) bool { return q.Err != nil })
	if i < 0 {
		return nil
	}
	q := &s.Spool.Queues[i]
	text := fmt.Sprintf("router %s cannot write or read the stored jobs of %q, so they and their senders wait: %s", s.ID, Short(q.Name), errorText(q.Err.Error()))
	return []finding{found(measure.Problem{
		Key: "failing", Type: "router", Entity: s.ID, Name: s.ID, Address: q.Name, Critical: true, Text: text,
		Advice: "Check the disk and its free space. The router goes on by itself when the disk works again. See the log", Command: s.here("sluice stat log"),
	})}
}

// spoolAdvice says how to get more room.
func (s *Snapshot) spoolAdvice() string {
	if s.Spool.Capacity < s.Spool.Limit {
		return "Start the workers, or free space on the disk of " + s.Spool.Directory + ". See the backlogs"
	}
	return "Start the workers, or raise spoolLimit and restart the router. See the backlogs"
}

func (s *Snapshot) aboutStoredQueues(selects func(*spool.QueueStatus) bool, describe func(*spool.QueueStatus, *measure.Problem)) (list []finding) {
	for i := range s.Spool.Queues {
		if q := &s.Spool.Queues[i]; selects(q) {
			list = append(list, finding{key: q.Key, describe: func() measure.Problem {
				p := aboutAddress(q.Key)
				p.Waiting, p.Command = q.Jobs, s.here(seeQueues)
				describe(q, &p)
				return p
			}})
		}
	}
	return list
}

func fullSpools(s *Snapshot) []finding {
	return s.aboutStoredQueues(func(q *spool.QueueStatus) bool { return q.Full && !q.Orphaned }, func(q *spool.QueueStatus, p *measure.Problem) {
		p.Critical, p.Advice = true, s.spoolAdvice()
		p.Text = fmt.Sprintf("senders to %q wait at router %s, because the queue has used up its share of the spool with %s",
			Short(q.Name), s.ID, Count(q.Jobs, "job"))
	})
}

func nearlyFullSpool(s *Snapshot) []finding {
	st := &s.Spool
	isFull := func(q spool.QueueStatus) bool { return q.Full }
	if st.Bytes == 0 || st.Bytes*100 < st.Capacity*nearlyFullPercent || slices.ContainsFunc(st.Queues, isFull) {
		return nil
	}
	text := fmt.Sprintf("stored jobs take %s of the %s that router %s has for them, so senders may soon have to wait",
		mebibytes(st.Bytes), mebibytes(st.Capacity), s.ID)
	return s.aboutSpool("nearly-full", false, text, s.spoolAdvice(), seeQueues)
}

func damagedSpool(s *Snapshot) []finding {
	d := s.Spool.Damage
	if d.Last == "" || s.Now.Sub(d.At) > damageTime {
		return nil
	}
	text := fmt.Sprintf("router %s has lost stored jobs, because their records are damaged; the last such file was %s", s.ID, d.Last)
	return s.aboutSpool("damaged", true, text, "Check the disk. The file is kept, and gets the suffix .damaged. See how many jobs are lost", "sluice stat log")
}

func orphanedQueues(s *Snapshot) []finding {
	return s.aboutStoredQueues(func(q *spool.QueueStatus) bool { return q.Orphaned }, func(q *spool.QueueStatus, p *measure.Problem) {
		p.Text = fmt.Sprintf("router %s has %s of %q on its disk, but its configuration no longer has that work queue or declared subscription",
			s.ID, Count(q.Jobs, "job"), Short(q.Name))
		p.Buffered = true
		p.Advice = "Restore its address section until workers have finished the jobs. See the backlog"
	})
}

func abandonedSpools(s *Snapshot) (list []finding) {
	for _, id := range s.Spool.Abandoned {
		list = append(list, finding{key: "abandoned/" + id, describe: func() measure.Problem {
			return measure.Problem{
				Type: "router", Entity: s.ID, Name: id,
				Text:   fmt.Sprintf("%s has stored jobs of a router with the id %q, which is not running, so router %s does not deliver them", s.Spool.Directory, Short(id), s.ID),
				Advice: "Run a router with that id and this spoolDirectory until its queues are empty",
			}
		}})
	}
	return list
}

// storedEvents returns the number of jobs on the disk that are for subscriptions.
func (s *Snapshot) storedEvents() (n int) {
	for i := range s.Spool.Queues {
		if _, isSubscription := subscription.ParseKey(s.Spool.Queues[i].Key); isSubscription {
			n += s.Spool.Queues[i].Jobs
		}
	}
	return n
}
