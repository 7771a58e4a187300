package treatment

import (
	"sluice/router/control/config"
	"sluice/router/internal/drift"
	"sluice/router/internal/store"
)

// publish passes on the changes that other routers must agree with.
func (r *Rules) publish(file *config.Config, steps []store.Step[config.Address]) {
	if file == nil && len(steps) == 0 {
		return
	}
	r.Drift.Update(func(rules map[string]drift.Rule) {
		if file != nil {
			rules[drift.Default] = drift.Rule{Distribution: string(file.Router.DefaultDistribution)}
		}
		for _, s := range steps {
			if s.Old != nil {
				delete(rules, s.Old.Value.Match.String())
			}
			if s.New != nil {
				a := &s.New.Value
				rules[a.Match.String()] = drift.Rule{Distribution: string(a.Distribution), Ingress: a.IngressPhase, Egress: a.EgressPhase}
			}
		}
	})
}
