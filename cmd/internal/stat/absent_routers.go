package stat

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"sluice/cmd/internal/management"
	"sluice/router/control/schema"
)

var stoppedQuery = management.Query{Type: schema.Prefix + "stoppedRouter", Wanted: []string{"id", "since"}}

// noteAbsent names the routers that a list of problems lacks, which would otherwise look as if the whole mesh were well. A source
// that has failed is not asked again.
func (l *Look) noteAbsent(ctx context.Context, sources []*source) {
	var routers []Router
	for _, s := range sources {
		if s.err == nil {
			routers = append(routers, s.Router)
		}
	}
	l.noteStopped(ctx, routers, "")
	if l.Rows == 0 && len(l.Failed) == 0 && l.Scope != nil && l.Scope.WholeMesh() {
		l.failUnreachable(ctx, routers)
	}
}

// failUnreachable adds a failure for each router that is out of reach, but is not yet reported as lost. A router that cannot
// say whom it misses is a failure too, unless it lacks the attribute.
func (l *Look) failUnreachable(ctx context.Context, routers []Router) {
	answers := make([][]Record, len(routers))
	errs := make([]error, len(routers))
	askEach(routers, func(i int) { answers[i], errs[i] = readIfKnown(ctx, routers[i], unreachableQuery) })
	l.failEach(routers, errs)
	missing := make(map[string]bool)
	for _, r := range slices.Concat(answers...) {
		for _, id := range r.texts("unreachableRouters") {
			missing[id] = true
		}
	}
	for _, r := range routers {
		delete(missing, r.ID)
	}
	for _, id := range slices.Sorted(maps.Keys(missing)) {
		l.Failed = append(l.Failed, fmt.Errorf("router %s cannot be reached", id))
	}
}

// noteStopped names the routers that have shut down cleanly, and appends suffix to each note. Qpid Dispatch keeps no such record.
func (l *Look) noteStopped(ctx context.Context, routers []Router, suffix string) {
	answers := make([][]Record, len(routers))
	errs := make([]error, len(routers))
	askEach(routers, func(i int) { answers[i], errs[i] = readIfKnown(ctx, routers[i], stoppedQuery) })
	l.failEach(routers, errs)
	stopped := make(map[string]float64)
	for _, r := range slices.Concat(answers...) {
		since, _ := r.number("since")
		stopped[r.text("id")] = max(stopped[r.text("id")], since)
	}
	for _, r := range routers {
		delete(stopped, r.ID) // it has just returned
	}
	for _, id := range slices.Sorted(maps.Keys(stopped)) {
		since := clock(time.Unix(int64(stopped[id]), 0), time.Now())
		l.Notes = append(l.Notes, fmt.Sprintf("router %s has been stopped since %s%s", id, since, suffix))
	}
}

// readIfKnown is like readAll, but returns no rows and no error if the router lacks the entity type or an attribute.
func readIfKnown(ctx context.Context, r Router, q management.Query) ([]Record, error) {
	rows, err := readAll(ctx, r, q)
	if refused, ok := errors.AsType[*management.StatusError](err); ok && meansUnknown(refused) {
		return nil, nil
	}
	return rows, err
}

// failEach adds a failure for each router whose error is not nil.
func (l *Look) failEach(routers []Router, errs []error) {
	for i, err := range errs {
		if err != nil {
			l.Failed = append(l.Failed, l.of(&source{Router: routers[i], err: err}))
		}
	}
}
