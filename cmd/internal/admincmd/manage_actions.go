package admincmd

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"sluice/cmd/internal/command"
	"sluice/cmd/internal/management"
	"sluice/router/control/measure"
)

// argument returns the one that the operation takes. Where is the command that shows what it can be.
func (m *managing) argument(what, where string) (string, error) {
	if len(m.arguments) != 1 || m.typ != "" || m.name != "" || m.identity != "" {
		return "", command.Usagef("%s needs the %s, and nothing else; %s shows it", m.operation, what, where)
	}
	return m.arguments[0], nil
}

// closeConnection closes a connection, and says what that has done.
func (m *managing) closeConnection(ctx context.Context) error {
	id, err := m.argument("NUMBER of a connection", `"sluice stat connections"`)
	if err != nil {
		return err
	}
	id = strings.TrimPrefix(id, "C") // as in logs
	if _, err := strconv.ParseUint(id, 10, 64); err != nil {
		return command.Usagef("%q is not the number of a connection; \"sluice stat connections\" shows the numbers", id)
	}
	connection := management.FullType("connection")
	reply, err := m.call(ctx, &management.Request{Operation: "READ", Type: connection, Identity: id})
	var refused *management.StatusError
	if errors.As(err, &refused) && refused.Code == 404 {
		return fmt.Errorf("the router has no connection %s; it has closed, or belongs to another router", id)
	}
	if err != nil {
		return err
	}
	who, _ := reply.Body.(map[string]any)["container"].(string)
	if who == "" {
		who = "C" + id
	}
	unsettled, err := m.unsettled(ctx, id)
	if err != nil {
		return err
	}
	if _, err := m.call(ctx, &management.Request{Operation: "UPDATE", Type: connection, Identity: id, Body: map[string]any{"adminStatus": "deleted"}}); err != nil {
		return err
	}
	text := "closed the connection of " + who
	if unsettled > 0 {
		text += "; " + command.PluralOf(int(unsettled), "unsettled message goes to the next receiver, or back to its sender",
			"unsettled messages go to the next receiver, or back to their senders")
	}
	return m.say(text)
}

// unsettled is how many messages the peer of a connection has and has not answered.
func (m *managing) unsettled(ctx context.Context, connection string) (n int64, err error) {
	q := management.Query{Type: management.FullType("router.link"), Attributes: []string{"connectionId", "linkDir", "unsettledCount"}}
	for page, err := range q.Run(ctx, m.node) {
		if err != nil {
			return 0, err
		}
		for _, o := range page.Objects() {
			l := o.Map()
			if fmt.Sprint(l["connectionId"]) == connection && l["linkDir"] == "out" {
				count, _ := strconv.ParseInt(fmt.Sprint(l["unsettledCount"]), 10, 64)
				n += count
			}
		}
	}
	return n, nil
}

// forgetRouter has all routers take one off their lists of those that are lost.
func (m *managing) forgetRouter(ctx context.Context) error {
	lost, err := m.argument("name of a lost ROUTER", `"sluice stat problems"`)
	if err != nil {
		return err
	}
	if err := m.connected(ctx); err != nil {
		return err
	}
	nodes := []*management.Node{m.node}
	if len(m.routers)+len(m.edges) == 0 {
		c, err := m.Connect(ctx)
		if err != nil {
			return err
		}
		ids, err := management.Routers(ctx, m.node)
		if err != nil {
			return err
		}
		here, err := m.ID(ctx, c)
		if err != nil {
			return err
		}
		for _, id := range slices.DeleteFunc(ids, func(id string) bool { return id == here }) {
			nodes = append(nodes, c.Router(id))
		}
	}
	found := false
	silent := false
	list := "lost"
	for _, node := range nodes {
		_, err := node.Call(ctx, &management.Request{Operation: "DELETE", Type: management.FullType("problem"), Name: string(measure.LostRouter) + "/" + lost})
		if isUnlisted(err) {
			_, err = node.Call(ctx, &management.Request{Operation: "DELETE", Type: management.FullType("stoppedRouter"), Name: "stoppedRouter/" + lost})
			if err == nil {
				list = "stopped"
			}
		}
		var refused *management.StatusError
		switch {
		case err == nil:
			found = true
		case isUnlisted(err):
		case errors.As(err, &refused):
			return err
		default:
			m.note("%v", err)
			silent = true
		}
	}
	switch {
	case silent:
		return command.Messagesf("some routers did not answer, and may still report %s as lost; run the command again later", lost)
	case !found:
		return fmt.Errorf("no router reports that %s is lost or stopped; \"sluice stat problems --all\" lists such routers", lost)
	}
	return m.say(lost + " was taken off the list of " + list + " routers")
}

// isUnlisted reports whether a router has answered that it lacks an entity, or its type, as Qpid Dispatch does.
func isUnlisted(err error) bool {
	var refused *management.StatusError
	return errors.As(err, &refused) && (refused.Code == 404 || refused.Code == 400)
}

// say prints a sentence.
func (m *managing) say(text string) error {
	_, err := fmt.Fprintln(m.out.w, management.Printable(text))
	return err
}
