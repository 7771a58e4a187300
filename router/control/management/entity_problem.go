package management

import (
	"sluice/router/control/measure"
	"sluice/router/control/schema"
)

// problemKind are the problems that there are now. Only a lost router can be deleted: it is off the list then.
func (d *Desk) problemKind() *kind {
	k := listedKind("problem", d.router.Problems, func(p *measure.Problem) string { return "problem/" + p.ID() }, problemValues)
	k.remove = func(identity string) error {
		for _, p := range d.router.Problems() {
			if "problem/"+p.ID() != identity {
				continue
			}
			if p.Kind != measure.LostRouter {
				return badRequest("only the problem of a lost router can be taken off the list; other problems disappear when they are solved")
			}
			if d.router.Forget(p.Name) {
				return nil
			}
		}
		return ErrNotFound
	}
	return k
}

func problemValues(p *measure.Problem) map[string]any {
	var connection any
	if p.Connection != 0 {
		connection = p.Connection
	}
	return map[string]any{
		"name": p.ID(), "kind": string(p.Kind), "affectedType": schema.Prefix + p.Type, "affected": orNil(p.Entity), "subject": orNil(p.Name), "peers": texts(p.Peers),
		"since": small(p.Since.Unix()), "text": p.Text, "critical": p.Critical, "advice": p.Advice, "command": p.Command,
		"heading": p.Heading, "rank": small(int64(p.Rank())), "cause": orNil(p.Cause), "explains": texts(p.Explains),
		"address": orNil(p.Address), "connectionId": connection, "waiting": small(int64(p.Waiting)), "partial": p.Partial,
		"others": small(int64(p.Others)), "slowWorkers": p.SlowWorkers, "buffered": p.Buffered,
	}
}
