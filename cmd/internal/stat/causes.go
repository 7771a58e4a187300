package stat

import (
	"context"
	"io"
	"slices"

	"sluice/cmd/internal/management"
	"sluice/router/control/measure"
	"sluice/router/control/schema"
)

// rootCauses removes the problems that repeat the cause of an earlier one, or that another problem explains. The console
// has the same rules (problems.js).
//
// A router that holds messages is no repetition, since its restart would discard them. A missing receiver is listed even
// when another problem may explain it, but after that problem.
func rootCauses(problems []*item) (roots []*item) {
	explained := make(map[string]bool)
	listed := make(map[string]bool)
	for _, i := range problems {
		for _, cause := range i.problem.explains {
			explained[cause] = explained[cause] || cause != i.problem.cause
		}
	}
	var effects []*item
	for _, i := range problems {
		p := i.problem
		switch {
		case p.cause != "" && listed[p.cause] && p.waiting == 0:
		case !explained[p.cause]:
			roots = append(roots, i)
		case p.kind == measure.NoReceivers:
			effects = append(effects, i)
		}
		listed[p.cause] = true
	}
	return append(roots, effects...)
}

// accountsFor reports whether p is the effect itself, or its cause.
func (p *problem) accountsFor(effect *problem) bool {
	if p == effect || (p.kind == measure.LostRouter && effect.follows(p)) {
		return true
	}
	return effect.cause != "" && (p.cause == effect.cause || slices.Contains(p.explains, effect.cause))
}

// Diagnose returns the heading and text of the first entry of "sluice stat problems" that concerns an address. It returns
// "" if there is none. The text is escaped, because it contains names that other clients have chosen.
func Diagnose(ctx context.Context, routers []Router, address string) (string, error) {
	var all []*item
	look := &Look{Options: Options{View: Problems, Format: JSON}, Out: io.Discard}
	look.everyProblem = func(sorted []*item) { all = slices.Clone(sorted) }
	if err := look.Run(ctx, routers); err != nil {
		return "", err
	}
	effects := slices.DeleteFunc(slices.Clone(all), func(i *item) bool {
		// Jobs that were given up in the past do not block a sender now.
		return i.problem.address != address || i.problem.kind == measure.GivenUpJobs
	})
	for _, root := range rootCauses(all) {
		if slices.ContainsFunc(effects, func(i *item) bool { return root.problem.accountsFor(i.problem) }) {
			return management.Printable(root.problem.summary), nil
		}
	}
	return "", nil
}

// maxSearchedLinks is the largest number of links at which SenderWait searches a router, which has to visit all of them.
const maxSearchedLinks = 10_000

// A Wait says why a sending link is held up at a work queue. It is zero for any other reason, or if the router does not say.
type Wait struct {
	DeadLetters string // the dead-letter address at which the link's jobs wait
	Durable     bool   // the link's jobs are durable, so the queue does not accept them on arrival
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
	own := management.Query{Type: schema.Prefix + "router.link", Wanted: []string{"linkName", "waitReason", waitsForAddress}}
	own.Where = []management.Condition{{Attributes: []string{"linkName"}, In: []string{link}}}
	for page, err := range own.Run(ctx, c) {
		if err != nil {
			return Wait{}
		}
		for _, o := range page.Objects() {
			switch m := o.Map(); {
			case m["linkName"] != link:
			case m["waitReason"] == "dead-letter":
				key, _ := m[waitsForAddress].(string)
				return Wait{DeadLetters: split(key).address}
			case m["waitReason"] == "durable-job":
				return Wait{Durable: true}
			}
		}
	}
	return Wait{}
}
