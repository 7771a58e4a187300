package treatment

import (
	"iter"
	"maps"

	"sluice/router/address"
	"sluice/router/address/subscription"
	"sluice/router/control/config"
	"sluice/router/control/store"
	"sluice/router/forward"
)

// A declaration is a declared subscription with the settings of its section.
type declaration struct {
	config.Declaration
	forward.Treatment
}

// completed returns the identity of the subscription, which depends on whether its topic is implicit.
func (d declaration) completed(implicit bool) subscription.Spec {
	s := d.Spec
	s.Implicit = implicit
	s.SetFilter(d.Filter)
	return s
}

// names returns the names of the hidden addresses that the subscription may have.
func (d declaration) names() [2]string {
	configured, implicit := d.completed(false), d.completed(true)
	return [...]string{configured.Name(), implicit.Name()}
}

// declare adds the subscription that a section declares, if any. The caller holds r.mu.
func (r *Rules) declare(a *config.Address) {
	if declared, _ := a.Declaration(); declared != nil {
		r.siblings.add(a)
		d := declaration{*declared, treatment(a)}
		for _, name := range d.names() {
			r.declared[name] = d
			r.changed[name] = struct{}{}
		}
	}
}

// undeclare undoes declare.
func (r *Rules) undeclare(a *config.Address) {
	if declared, _ := a.Declaration(); declared != nil {
		for _, name := range (declaration{Declaration: *declared}).names() {
			delete(r.declared, name)
			delete(r.changed, name)
		}
	}
}

// markDependents records as changed the declarations whose topic matches the pattern of some step, or all of them if the
// router's defaults have been loaded. The caller holds r.mu.
func (r *Rules) markDependents(defaults bool, steps []store.Step[config.Address]) {
	var patterns address.Tree[struct{}]
	for _, s := range steps {
		if s.Old != nil {
			patterns.Insert(s.Old.Value.Match, struct{}{})
		}
		if s.New != nil {
			patterns.Insert(s.New.Value.Match, struct{}{})
		}
	}
	for name, d := range r.declared {
		if _, matched := patterns.Match(d.Spec.Source()); matched || defaults {
			r.changed[name] = struct{}{}
		}
	}
}

// topicOf returns the rule of a subscription's topic or pattern, and whether that allows the subscription. The caller holds r.mu.
func (r *Rules) topicOf(s *subscription.Spec) (t forward.Treatment, serves bool) {
	t = r.fallback
	if match, found := r.tree.Match(s.Source()); found {
		t = match.Treatment
	}
	if s.Implicit {
		return t, t.Default && !t.Topic
	}
	return t, t.Topic || (s.IsUpstream() && subscription.IsPattern(s.Address)) // such a pattern may cover more than the topics
}

// ofSubscription is the treatment of the hidden address with this name. It has the settings of its declaration, or else the limits of
// its topic or pattern. A named subscription is a work queue. The caller holds r.mu.
func (r *Rules) ofSubscription(name string, s *subscription.Spec) forward.Treatment {
	t, serves := r.topicOf(s)
	if !serves {
		t = r.fallback
	} else if d, is := r.declared[name]; is {
		d.KeepSeconds = t.KeepSeconds // for when the declaration is removed
		t = d.Treatment
		t.Declared = true
	}
	named := s.Share != ""
	t.Default, t.Release, t.Outlasts, t.Topic = false, false, false, false
	t.Redeliver, t.WorkQueue = named, named
	t.Distribution = forward.Multicast
	if named {
		t.Distribution = forward.Balanced
	}
	return t
}

// Declared returns the subscriptions that the sections declare, each with its complete identity.
func (r *Rules) Declared() []config.Declaration {
	r.mu.RLock()
	defer r.mu.RUnlock()
	return r.served(maps.Keys(r.declared))
}

// TakeChangedDeclarations is like Declared, but returns only the subscriptions that are new since the last call, or whose
// treatment may have changed since then.
func (r *Rules) TakeChangedDeclarations() []config.Declaration {
	r.mu.Lock()
	defer r.mu.Unlock()
	list := r.served(maps.Keys(r.changed))
	r.changed = make(map[string]struct{})
	return list
}

// served returns the declarations with these names whose topics allow them. The caller holds r.mu.
func (r *Rules) served(names iter.Seq[string]) (list []config.Declaration) {
	for name := range names {
		s, valid := subscription.Parse(name)
		if _, serves := r.topicOf(&s); valid && serves {
			list = append(list, config.Declaration{Spec: s, Filter: r.declared[name].Filter})
		}
	}
	return list
}
