package admincmd

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"sluice/cmd/internal/command"
	"sluice/cmd/internal/management"
	"sluice/router/control/measure"
)

const (
	// returnTime is how long it takes an edge router to learn again of a subscription that its interior router has not ended.
	// It is slightly longer than the time for which a router's request to end a subscription is in force.
	returnTime = 3500 * time.Millisecond
	// maxCandidates is how many subscriptions the error for an ambiguous name lists.
	maxCandidates = 10
)

// A namedSubscription is a subscription entity that has a share name.
type namedSubscription struct {
	identity, share, clientID, filter string
	name                              string // as in $share/NAME/TOPIC
}

func (s namedSubscription) String() string {
	text := s.name
	if s.clientID != "" {
		text += fmt.Sprintf(", client ID %q", s.clientID)
	}
	if s.filter != "" {
		text += fmt.Sprintf(", selector %q", s.filter)
	}
	return text
}

// unsubscribe ends an absent subscription, and says how far that has reached.
func (m *managing) unsubscribe(ctx context.Context) error {
	byName := len(m.arguments) == 1 && m.identity == ""
	byIdentity := len(m.arguments) == 0 && m.identity != ""
	if m.typ != "" || m.name != "" || (!byName && !byIdentity) {
		return command.Usagef(`unsubscribe needs the NAME of a subscription or its --identity, and nothing else; "sluice stat subscriptions" shows the names`)
	}
	if err := m.connected(ctx); err != nil {
		return err
	}
	router, err := m.readReach(ctx)
	if err != nil {
		return err
	}
	s, err := m.findSubscription(ctx, router.id)
	if err != nil {
		return err
	}
	_, err = m.node.Call(ctx, &management.Request{Operation: "DELETE", Type: management.FullType("subscription"), Identity: s.identity})
	var refused *management.StatusError
	switch {
	case errors.As(err, &refused) && refused.Code == 400:
		return errors.New(management.Printable(strings.TrimPrefix(refused.Description, "Bad Request: ")))
	case hasStatus(err, 404):
		return fmt.Errorf("the subscription %s has already ended", management.Printable(s.name))
	case err != nil:
		return err
	}
	return m.reportEnd(ctx, s, router)
}

func hasStatus(err error, code int) bool {
	var refused *management.StatusError
	return errors.As(err, &refused) && refused.Code == code
}

// reportEnd says what has become of a subscription that the router has just ended.
func (m *managing) reportEnd(ctx context.Context, s namedSubscription, router reach) error {
	name := management.Printable(s.name)
	switch {
	case router.edge && !router.uplink:
		return command.Messagesf("ended the subscription %s only at edge router %s, which has no uplink; its messages there are dropped. "+
			"If other routers still have the subscription, it returns with the uplink", name, router.id)
	case len(router.unreachable) > 0:
		return command.Messagesf("ended the subscription %s and dropped its messages, except at routers that cannot be reached: %s. "+
			"It may return with them", name, management.Printable(strings.Join(router.unreachable, ", ")))
	case router.edge:
		returned, err := m.awaitReturn(ctx, s)
		if err != nil {
			return fmt.Errorf("ended the subscription %s at edge router %s, but could not check the other routers: %w", name, router.id, err)
		}
		if returned {
			return command.Messagesf("edge router %s has dropped its messages for %s, but the subscription has not ended elsewhere, and is back. "+
				"Either a worker has attached, or the edge router's login may not join the subscription; in that case, "+
				"run the command at an interior router", router.id, name)
		}
	}
	return m.say("ended the subscription " + s.name + "; its waiting messages are dropped, and their publishers continue")
}

// awaitReturn reports whether an edge router has the subscription again after returnTime.
func (m *managing) awaitReturn(ctx context.Context, s namedSubscription) (bool, error) {
	select {
	case <-ctx.Done():
		return false, ctx.Err()
	case <-time.After(returnTime):
	}
	rows, err := m.rowsOf(ctx, "subscription", "identity") // the router would log a READ of a missing entity as an error
	return slices.ContainsFunc(rows, func(row map[string]any) bool { return row["identity"] == s.identity }), err
}

// findSubscription returns the one subscription that the command's arguments name.
func (m *managing) findSubscription(ctx context.Context, router string) (namedSubscription, error) {
	wanted := m.identity
	if len(m.arguments) > 0 {
		wanted = m.arguments[0]
	}
	rows, err := m.rowsOf(ctx, "subscription", "identity", "key", "share", "container", "filter")
	if err != nil {
		return namedSubscription{}, err
	}
	var found []namedSubscription
	var names []string
	for _, row := range rows {
		s := namedSubscription{identity: textOf(row, "identity"), share: textOf(row, "share"), clientID: textOf(row, "container"), filter: textOf(row, "filter")}
		if s.share == "" {
			continue
		}
		s.name, _ = measure.SubscriptionSource(textOf(row, "key"))
		names = append(names, s.share, s.name)
		if s.identity == m.identity || (m.identity == "" && (s.share == wanted || s.name == wanted)) {
			found = append(found, s)
		}
	}
	switch len(found) {
	case 0:
		hint := command.DidYouMean(wanted, names)
		if hint == "" {
			hint = `; "sluice stat subscriptions" lists them`
		}
		return namedSubscription{}, fmt.Errorf("router %s knows no shared or durable subscription %q%s", router, wanted, management.Printable(hint))
	case 1:
		return found[0], nil
	}
	return namedSubscription{}, m.ambiguous(wanted, found)
}

// ambiguous lists the subscriptions that a name may mean, and returns the error.
func (m *managing) ambiguous(name string, found []namedSubscription) error {
	slices.SortFunc(found, func(a, b namedSubscription) int { return strings.Compare(a.String(), b.String()) })
	for _, s := range found[:min(len(found), maxCandidates)] {
		m.note("--identity %s is %v", s.identity, s)
	}
	if len(found) > maxCandidates {
		m.note(`"sluice manage query subscription identity share address container filter" lists the other %d`, len(found)-maxCandidates)
	}
	return fmt.Errorf("%d subscriptions have the name %q, so none was ended; choose one with --identity instead of the name", len(found), name)
}

// reach says which other routers hear of a change at a router.
type reach struct {
	id           string
	edge, uplink bool
	unreachable  []string
}

func (m *managing) readReach(ctx context.Context) (r reach, err error) {
	rows, err := m.rowsOf(ctx, "router", "id", "mode", "unreachableRouters")
	if err != nil || len(rows) == 0 {
		return r, err
	}
	r.id, r.edge = management.Printable(textOf(rows[0], "id")), textOf(rows[0], "mode") == "edge"
	unreachable, _ := management.Plain(rows[0]["unreachableRouters"]).([]any)
	for _, id := range unreachable {
		r.unreachable = append(r.unreachable, fmt.Sprint(id))
	}
	if !r.edge {
		return r, nil
	}
	rows, err = m.rowsOf(ctx, "connection", "role", "opened", "active")
	r.uplink = slices.ContainsFunc(rows, func(c map[string]any) bool { return c["role"] == "edge" && c["opened"] == true && c["active"] == true })
	return r, err
}

// rowsOf returns some attributes of all entities of a type.
func (m *managing) rowsOf(ctx context.Context, typ string, attributes ...string) (rows []map[string]any, err error) {
	q := management.Query{Type: management.FullType(typ), Wanted: attributes}
	for page, err := range q.Run(ctx, m.node) {
		if err != nil {
			return nil, err
		}
		for _, o := range page.Objects() {
			rows = append(rows, o.Map())
		}
	}
	return rows, nil
}

func textOf(row map[string]any, attribute string) string {
	text, _ := row[attribute].(string)
	return text
}
