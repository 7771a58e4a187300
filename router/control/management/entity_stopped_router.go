package management

import "sluice/router/control/measure"

// stoppedRouterKind lists the routers that have shut down cleanly. Deleting one takes it off the list.
func (d *Desk) stoppedRouterKind() *kind {
	k := listedKind("stoppedRouter", d.router.StoppedRouters, stoppedRouterIdentity, stoppedRouterValues)
	k.named = func(name string) (string, bool) { return name, true }
	k.remove = func(identity string) error {
		for _, r := range d.router.StoppedRouters() {
			if stoppedRouterIdentity(&r) == identity && d.router.Forget(r.ID) {
				return nil
			}
		}
		return ErrNotFound
	}
	return k
}

func stoppedRouterIdentity(r *measure.StoppedRouter) string { return "stoppedRouter/" + r.ID }

func stoppedRouterValues(r *measure.StoppedRouter) map[string]any {
	return map[string]any{"name": stoppedRouterIdentity(r), "id": r.ID, "edge": r.Edge, "since": small(r.Since.Unix())}
}
