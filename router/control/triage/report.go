package triage

import (
	"cmp"
	"math"
	"slices"

	"sluice/router/control/measure"
	"sluice/router/control/schema"
)

// A Report has the attributes of one router's entity "problem" that triage needs.
type Report struct {
	Router   string
	Kind     measure.ProblemKind
	Critical bool
	Partial  bool // the report has facts about its cause that only its router knows
	Rank     int64
	Since    int64 // Unix time
	Waiting  int64

	Others      int64 // the number of unlisted problems that the report stands for, or 0
	SlowWorkers bool  // it is about the workers of a queue, and not about a subscriber

	// These are only compared for equality, so a caller may replace each distinct value with a shorter one.
	Cause, Address, Subject, Connection, Text string
	Explains                                  []string
}

// Severity is larger for worse problems.
func (r *Report) Severity() int64 {
	if r.Critical {
		return math.MaxInt32 - r.Rank
	}
	return -r.Rank
}

// Sort sorts reports worst first. Among equally severe ones, the largest backlog comes first, and then the oldest problem.
func Sort(reports []*Report) {
	slices.SortStableFunc(reports, func(a, b *Report) int {
		order := cmp.Or(cmp.Compare(b.Severity(), a.Severity()), cmp.Compare(b.Waiting, a.Waiting), cmp.Compare(a.Since, b.Since))
		if order != 0 {
			return order
		}
		return schema.CompareNatural(a.Router, b.Router)
	})
}

// Name returns the name by which a summary refers to r. It may be empty.
func (r *Report) Name() string {
	if r.Kind == measure.PersistentRefusal { // its subject is the rule
		return cmp.Or(r.Address, r.Subject)
	}
	return r.Subject
}

// cause returns a key that is equal in all reports of one cause. It is empty if only one router can report that cause.
func (r *Report) cause() string {
	if r.Kind == measure.WrongDistribution {
		return cmp.Or(r.Cause, r.Text)
	}
	return r.Cause
}

// count returns 1, or the number of problems that r stands for because its router does not list them.
func (r *Report) count() int { return int(max(r.Others, 1)) }
