package stat

import (
	"context"
	"io"
	"slices"

	"sluice/router/control/measure"
)

// rootCauses removes the problems that repeat the cause of an earlier one, or that another problem explains. The console
// has the same rules (problems.js).
//
// A router that holds messages is no repetition, since its restart would discard them. A missing receiver is listed even
// when another problem may explain it, but after that problem.
func rootCauses(problems []*item) (roots []*item) {
	explained, listed := make(map[string]bool), make(map[string]bool)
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
	if p == effect || p.kind == measure.LostRouter && effect.follows(p) {
		return true
	}
	return effect.cause != "" && (p.cause == effect.cause || slices.Contains(p.explains, effect.cause))
}

// Diagnose returns the heading and text of the first entry of "sluice stat problems" that concerns an address. It returns
// "" if there is none.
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
			return root.problem.summary, nil
		}
	}
	return "", nil
}
