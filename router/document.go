package router

import (
	"bytes"
	"fmt"
	"maps"
	"slices"
	"strings"

	"sluice/router/address"
	"sluice/router/control/config"
	"sluice/router/control/enroll"
	"sluice/router/control/entities"
	"sluice/router/control/logging"
)

// configurable is the enroll.Configurable of a router: it takes the documents of "sluice mesh apply".
type configurable struct{ *Router }

// withMesh returns c with the mesh configuration that it must run with. Last is in force, or nil at start-up.
// A reload never goes back to an older version, even if c was read before the one in force arrived.
func withMesh(c, last *config.Config) (*config.Config, error) {
	var problems config.Problems
	inForce := last != nil && last.Mesh != nil && last.MeshDir() == c.MeshDir()
	switch {
	case inForce && (c.Mesh == nil || c.Mesh.Version <= last.Mesh.Version):
		c, problems = c.WithMesh(last.Mesh)
	case c.Mesh == nil:
		c, problems = c.WithStoredMesh()
	}
	return c, problems.Err()
}

// merge returns the files that were last loaded, with a document.
func merge(last *config.Config, dir enroll.Dir, d *enroll.Document) (*config.Config, error) {
	if last.MeshDir() != string(dir) {
		return nil, fmt.Errorf("a router takes the configuration of one mesh only, that of the first sslProfile with a meshDir in its files, and that is not %s", dir)
	}
	m, err := config.DecodeMesh(d)
	if err != nil {
		return nil, err
	}
	next, problems := last.WithMesh(m)
	return next, problems.Err()
}

func (r configurable) ApplyDocument(dir enroll.Dir, d *enroll.Document) error {
	tx, err := r.store.LoadNext(func(last *config.Config) (*config.Config, error) {
		if m := last.Mesh; m != nil && last.MeshDir() == string(dir) {
			if m.Version > d.Version || m.Version == d.Version && bytes.Equal(m.Verifiers, d.Verifiers) {
				return nil, nil
			}
		}
		return merge(last, dir, d)
	})
	if changes := slices.Concat(summarize(tx.Changes), tx.Notes); err == nil && len(changes) > 0 {
		logging.Notice(&r.log).Int64("version", d.Version).Msg("mesh configuration applied: " + strings.Join(changes, "; "))
	}
	return err
}

func (r configurable) PreviewDocument(dir enroll.Dir, d *enroll.Document) (p enroll.Preview, err error) {
	file, running := r.configs()
	next, err := merge(file, dir, d)
	if err != nil {
		return p, err
	}
	m := managed{Router: r.Router}
	overridden, digests := r.Changes(), m.SectionDigests()
	effects, err := entities.Preview(running, next, overridden, digests)
	if err != nil {
		return p, err
	}
	logins, err := m.LoginsJSON()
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
		p.Changes = append(p.Changes, enroll.Effect(e))
	}
	for _, e := range append(closed, lockedOutEdges(dir, running, next, closed)...) {
		p.Disconnects = append(p.Disconnects, enroll.Effect(e))
	}
	p.Warnings, p.Connections = newWarnings(file, next), routeConnections(running, next.Mesh)
	return p, nil
}

func (r configurable) StaleAddresses() []string {
	names, _ := r.reattach.Pending() // which fails only at shutdown
	return names
}

// addressesInUse returns the names of the ordinary addresses and the sources of subscriptions, sorted.
func (r configurable) addressesInUse() []string {
	names := map[string]bool{}
	for _, key := range r.state.Addresses() {
		if name, _ := address.ParseKey(key); name.Class == address.Mobile {
			names[name.Text] = true
		}
	}
	for _, s := range r.state.Subscriptions() {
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
