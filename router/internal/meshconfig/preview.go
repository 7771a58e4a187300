package meshconfig

import (
	"maps"
	"slices"
	"strings"

	"sluice/router/address"
	"sluice/router/control/config"
	"sluice/router/control/enroll"
	"sluice/router/control/entities"
)

// PreviewDocument implements enroll.Configurable.
func (r *Router) PreviewDocument(dir enroll.Dir, d *enroll.Document) (p enroll.Preview, err error) {
	file, running := r.Managed.Configs()
	next, err := merge(file, dir, d)
	if err != nil {
		return p, err
	}
	overridden := r.Managed.Changes()
	digests := r.Managed.SectionDigests()
	effects, err := entities.Preview(running, next, overridden, digests)
	if err != nil {
		return p, err
	}
	logins, err := r.Managed.LoginsJSON()
	if err != nil {
		return p, err
	}
	closed, err := entities.PreviewDisconnects(running, next, overridden, digests, logins)
	if err != nil {
		return p, err
	}
	effects = slices.DeleteFunc(effects, func(e entities.Effect) bool { // such as discovered connectors
		section, _, _ := strings.Cut(e.What, " ")
		return !config.InMesh(section)
	})
	if slices.ContainsFunc(effects, func(e entities.Effect) bool { return strings.HasPrefix(e.What, "address ") }) {
		effects = append(effects, entities.PreviewReattaches(running, next, effects, r.addressesInUse())...)
	}
	for _, e := range effects {
		p.Changes = append(append(p.Changes, enroll.Effect(e)), groupEffects(e, running, next)...)
	}
	for _, e := range append(closed, lockedOutEdges(dir, running, next, closed)...) {
		p.Disconnects = append(p.Disconnects, enroll.Effect(e))
	}
	p.Warnings = slices.Concat(newWarnings(file, next), userWarnings(dir, next), deadLetterWarnings(dir, next))
	p.Connections = routeConnections(running, next.Mesh)
	return p, nil
}

// addressesInUse returns the names of the ordinary addresses and the sources of subscriptions, sorted.
func (r *Router) addressesInUse() []string {
	names := map[string]bool{}
	for _, key := range r.State.Addresses() {
		if name, _ := address.ParseKey(key); name.Class == address.Mobile {
			names[name.Text] = true
		}
	}
	for _, s := range r.State.Subscriptions() {
		if name, _ := address.ParseKey(s.Key); name.Class == address.Mobile {
			names[s.Address] = true
		}
	}
	return slices.Sorted(maps.Keys(names))
}

func newWarnings(last, next *config.Config) (warnings []string) {
	for _, p := range next.Warnings {
		if !slices.ContainsFunc(last.Warnings, func(old config.Problem) bool { return old.Pos == p.Pos && old.Text == p.Text }) {
			warnings = append(warnings, p.Pos.String()+": "+p.Message())
		}
	}
	return warnings
}

// routeConnections returns the connections of the mesh's link routes that lead to a broker at this router.
func routeConnections(running *config.Config, m *config.Mesh) []string {
	toBroker := map[string]bool{}
	for i := range running.Listeners {
		toBroker[running.Listeners[i].Name] = running.Listeners[i].Role == config.RoleRouteContainer
	}
	for i := range running.Connectors {
		if c := &running.Connectors[i]; c.Role == config.RoleRouteContainer {
			toBroker[c.Name] = true
		}
	}
	names := slices.DeleteFunc(m.RouteConnections(), func(name string) bool { return !toBroker[name] })
	slices.Sort(names)
	return slices.Compact(names)
}
