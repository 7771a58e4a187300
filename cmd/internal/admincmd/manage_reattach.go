package admincmd

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"sluice/amqp/encoding"
	"sluice/cmd/internal/command"
	"sluice/cmd/internal/management"
)

const (
	// defaultDrainTime is the default of --wait. It ends well before a router refuses the attaches that wait for the change.
	defaultDrainTime = 15 * time.Second
	drainInterval    = 100 * time.Millisecond
	// receiverReturnTime is how long receivers have to attach again before senders may.
	receiverReturnTime = 2 * time.Second

	maxNameBytes     = 128 << 10 // bytes of address names in one request; half of a router's limit
	parallelRouters  = 32
	maxReportedNames = 10
)

// A reattachment takes all routers through the steps of the operation REATTACH, which
// router/forward/reattach describes.
type reattachment struct {
	*managing
	nodes   []*management.Node
	dropped string // describes the jobs that --force drops; empty if there are none
}

// An answer is one router's result for a step. It has a body for each request that the step was split into.
type answer struct {
	node   *management.Node
	bodies []map[string]any
	err    error
}

// reattach completes the pending changes of address settings.
func (m *managing) reattach(ctx context.Context) error {
	if m.typ != "" || m.name != "" || m.identity != "" || len(m.routers)+len(m.edges) > 0 {
		return command.Usagef("reattach applies to all routers, and takes only addresses; \"sluice stat problems --all\" lists the pending changes")
	}
	r := &reattachment{managing: m}
	if err := r.findRouters(ctx); err != nil {
		return err
	}
	pending, exchanges, err := r.list(ctx)
	if err != nil {
		return err
	}
	if len(pending) == 0 {
		return m.say("no change is pending")
	}
	paused := slices.Concat(pending, exchanges)
	err = r.change(ctx, pending, paused)
	if err := errors.Join(err, r.failure(r.step(context.WithoutCancel(ctx), "resume", paused))); err != nil {
		return err
	}
	result := fmt.Sprintf("the new settings apply to %s at %s: %s",
		command.PluralOf(len(pending), "address", "addresses"), command.PluralOf(len(r.nodes), "router", "routers"), abridged(pending))
	if r.dropped != "" {
		result += "; --force has dropped " + r.dropped
	}
	return m.say(result)
}

func (r *reattachment) findRouters(ctx context.Context) error {
	c, err := r.Connect(ctx)
	if err != nil {
		return err
	}
	here, err := r.ID(ctx, c)
	if err != nil {
		return err
	}
	interior, edges, err := r.Directory.All(ctx)
	r.nodes = []*management.Node{r.Here(c)}
	if errors.Is(err, management.ErrUnlisted) {
		r.note("only the links at %s are reattached: %v", here, err)
		return nil
	}
	for _, id := range interior {
		if id != here {
			r.nodes = append(r.nodes, c.Router(id))
		}
	}
	for _, id := range edges {
		if id != here {
			r.nodes = append(r.nodes, c.Edge(id))
		}
	}
	return err
}

// list returns the addresses with pending changes, and the exchanges that feed those addresses. It removes the routers that
// do not support REATTACH, which run Qpid Dispatch, from r.nodes.
func (r *reattachment) list(ctx context.Context) (pending, exchanges []string, err error) {
	answers := r.step(ctx, "list", r.arguments)
	answers = slices.DeleteFunc(answers, func(a answer) bool {
		refused, ok := errors.AsType[*management.StatusError](a.err)
		unsupported := ok && (refused.Code == http.StatusNotImplemented || refused.Code == http.StatusBadRequest)
		if unsupported {
			r.note("%s does not support reattach, so its links stay attached", a.node.Name)
			r.drop(a.node)
		}
		return unsupported
	})
	if err := r.failure(answers); err != nil {
		return nil, nil, err
	}
	if len(r.nodes) == 0 {
		return nil, nil, errors.New("no router can reattach links; reconnect the clients of the address instead")
	}
	return collectNames(answers, "pending"), collectNames(answers, "exchanges"), nil
}

func collectNames(answers []answer, key string) (names []string) {
	for _, a := range answers {
		for _, body := range a.bodies {
			list, _ := body[key].([]any)
			for _, name := range list {
				names = append(names, fmt.Sprint(name))
			}
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// change drains the paused addresses, switches the pending ones to their new settings, and gives receivers time to attach
// again. The caller sends the step "resume", even if change fails.
func (r *reattachment) change(ctx context.Context, pending, paused []string) error {
	if err := r.drain(ctx, pending, paused); err != nil {
		return err
	}
	if err := r.failure(r.step(ctx, "switch", pending)); err != nil {
		return fmt.Errorf("%w; some routers may have the new settings, so run the command again", err)
	}
	return sleep(ctx, receiverReturnTime)
}

// drain repeats the step "stop" until no router has unfinished messages or senders, twice in a row. Once is not enough,
// because a message can move from one router to another between their answers. When --wait has passed, drain fails, unless
// --force is given.
func (r *reattachment) drain(ctx context.Context, pending, paused []string) error {
	deadline := time.Now().Add(r.wait)
	for quiet := 0; ; {
		answers := r.step(ctx, "stop", paused)
		if err := r.failure(answers); err != nil {
			return err
		}
		switch left := unfinished(answers); {
		case len(left) == 0:
			quiet++
			if quiet == 2 {
				return nil
			}
		case time.Now().Before(deadline):
			quiet = 0
		case r.force:
			r.note("detaching although messages or senders are left: %s", abridged(left))
			r.dropped = describeJobs(r.step(ctx, "list", pending))
			return nil
		default:
			drops := "pre-settled ones"
			if jobs := describeJobs(r.step(ctx, "list", pending)); jobs != "" {
				drops += ". It also drops " + jobs
			}
			return command.Messagesf("the settings have not changed, because messages are still under way or senders have not drained after %v: %s; see \"sluice stat links --stuck --all\". "+
				"Raise --wait, or use --force, which leaves unsettled messages for their senders to resend and drops %s", r.wait, abridged(left), drops)
		}
		if err := sleep(ctx, drainInterval); err != nil {
			return err
		}
	}
}

// describeJobs describes the jobs in the answers to the step "list", or returns "" if there are none. It also names the
// routers that did not answer.
func describeJobs(answers []answer) string {
	var total int64
	var uncounted, parts []string
	for _, a := range answers {
		for _, body := range a.bodies {
			n, _ := encoding.Integer(body["jobs"])
			total += n
		}
		if a.err != nil {
			uncounted = append(uncounted, a.node.Name)
		}
	}
	if total > 0 {
		parts = append(parts, command.Plural(int(total), "job")+" (already accepted, or without a waiting sender)")
	}
	if uncounted != nil {
		parts = append(parts, "any accepted jobs at "+abridged(uncounted)+", which could not count them")
	}
	return strings.Join(parts, ", and ")
}

func unfinished(answers []answer) (left []string) {
	for _, a := range answers {
		for _, body := range a.bodies {
			for _, name := range slices.Sorted(maps.Keys(body)) {
				n, _ := encoding.Integer(body[name])
				left = append(left, fmt.Sprintf("%d for %q at %s", n, name, a.node.Name))
			}
		}
	}
	return left
}

// step sends a step to all routers.
func (r *reattachment) step(ctx context.Context, step string, names []string) []answer {
	answers := make([]answer, len(r.nodes))
	slots := make(chan struct{}, parallelRouters)
	var wg sync.WaitGroup
	for i, node := range r.nodes {
		slots <- struct{}{}
		wg.Go(func() {
			answers[i] = sendStep(ctx, node, step, names)
			<-slots
		})
	}
	wg.Wait()
	return answers
}

func sendStep(ctx context.Context, node *management.Node, step string, names []string) answer {
	a := answer{node: node}
	for {
		batch := []any{}
		for size := 0; len(names) > 0 && size < maxNameBytes; names = names[1:] {
			batch = append(batch, names[0])
			size = size + len(names[0]) + 5
		}
		reply, err := node.Call(ctx, &management.Request{
			Operation: "REATTACH", Type: management.FullType("router.address"), Properties: map[string]any{"step": step}, Body: batch,
		})
		a.err = err
		if err != nil {
			return a
		}
		body, _ := reply.Body.(map[string]any)
		a.bodies = append(a.bodies, body)
		if len(names) == 0 {
			return a
		}
	}
}

// failure returns the first error among the answers. It also removes the routers that did not answer from r.nodes. With
// --force, a missing answer is not an error.
func (r *reattachment) failure(answers []answer) (first error) {
	for _, a := range answers {
		_, silent := errors.AsType[*management.NoAnswer](a.err)
		if silent {
			r.drop(a.node)
		}
		switch {
		case a.err == nil, first != nil:
		case silent && r.force:
			r.note("%v", a.err)
		case silent:
			first = fmt.Errorf("%w; --force continues without it", a.err)
		default:
			first = fmt.Errorf("%s: %w", a.node.Name, a.err)
		}
	}
	return first
}

func (r *reattachment) drop(node *management.Node) {
	r.nodes = slices.DeleteFunc(r.nodes, func(n *management.Node) bool { return n == node })
}

func abridged(list []string) string {
	if n := len(list) - maxReportedNames; n > 0 {
		return fmt.Sprintf("%s and %d more", strings.Join(list[:maxReportedNames], ", "), n)
	}
	return strings.Join(list, ", ")
}

func sleep(ctx context.Context, d time.Duration) error {
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-time.After(d):
		return nil
	}
}
