package router

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"sluice/amqp"
	"sluice/router/control/auth"
	"sluice/router/control/config"
	"sluice/router/control/logging"
	"sluice/router/control/management"
	"sluice/router/control/measure"
	"sluice/router/control/tlsprofile"
)

// A profile is an sslProfile and how the watch over its files ends.
type profile struct {
	*tlsprofile.Profile
	cfg   config.SSLProfile
	order int
	stop  func() // once it runs
}

// addProfile makes an sslProfile.
func (r *Router) addProfile(cfg config.SSLProfile) (*profile, error) {
	p, err := tlsprofile.New(cfg.Spec, r.logs.Logger(logging.Server))
	if err != nil {
		return nil, fmt.Errorf("sslProfile %q: %w", cfg.Name, err)
	}
	p.Renewed = func() { r.closeOutdated(p) }
	r.mu.Lock()
	defer r.mu.Unlock()
	made := &profile{Profile: p, cfg: cfg, order: len(r.profiles)}
	for _, other := range r.profiles {
		made.order = max(made.order, other.order+1)
	}
	r.profiles[cfg.Name] = made
	return made, nil
}

var errOutdated = amqp.Errorf(amqp.CondConnectionForced, "the router has new certificates or revocation lists, so clients must connect again")

// outdated tells whether the files of a profile that wants this have changed since TLS began.
func (c *connection) outdated() bool {
	return c.Profile != nil && c.TLS != nil && c.Profile.Outdated(c.Greeted)
}

// closeOutdated ends the connections that were made before the files of a profile changed. Those that have not opened yet
// hear it then.
func (r *Router) closeOutdated(p *tlsprofile.Profile) {
	for _, c := range r.state.All() {
		if c.Profile == p && c.TLS != nil && p.Outdated(c.Greeted) {
			r.state.Expel(c, errOutdated)
		}
	}
}

// certificates are those of the profiles, for metrics.
func (r *Router) certificates() (list []measure.Certificate) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for name, p := range r.profiles {
		if end, has := p.NotAfter(); has {
			list = append(list, measure.Certificate{Profile: name, File: p.cfg.CertFile, NotAfter: end, Generation: p.Generation()})
		}
	}
	return list
}

func (r *Router) profile(name string) (*tlsprofile.Profile, error) {
	if name == "" {
		return nil, nil
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	p := r.profiles[name]
	if p == nil {
		return nil, fmt.Errorf("there is no sslProfile named %q; create it with \"sluice manage create\", or restart the router if its configuration defines it", name)
	}
	return p.Profile, nil
}

// SSLProfiles are those that there are, in the order in which they were made.
func (r *Router) SSLProfiles() (list []config.SSLProfile) {
	r.mu.Lock()
	defer r.mu.Unlock()
	var all []*profile
	for _, p := range r.profiles {
		all = append(all, p)
	}
	slices.SortFunc(all, func(a, b *profile) int { return a.order - b.order })
	for _, p := range all {
		list = append(list, p.cfg)
	}
	return list
}

// SSLProfile returns the profile with a name.
func (r *Router) SSLProfile(name string) (config.SSLProfile, bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	p := r.profiles[name]
	if p == nil {
		return config.SSLProfile{}, false
	}
	return p.cfg, true
}

// CreateSSLProfile makes a profile and begins to watch its files.
func (r *Router) CreateSSLProfile(cfg config.SSLProfile) error {
	p, err := r.addProfile(cfg)
	if err != nil {
		return err
	}
	_, serving := r.running.contexts()
	return r.begin(serving, func(ctx context.Context) { p.Watch(ctx) }, &p.stop)
}

// DeleteSSLProfile refuses as long as somebody refers to the profile.
func (r *Router) DeleteSSLProfile(name string) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	p := r.profiles[name]
	if p == nil {
		return management.ErrNotFound
	}
	for _, l := range r.listeners {
		if l.cfg.SSLProfile == name {
			return fmt.Errorf("the sslProfile %q cannot be removed, because the listener %q uses it", name, listenerName(&l.cfg))
		}
	}
	for _, h := range r.http {
		if h.cfg.SSLProfile == name {
			return fmt.Errorf("the sslProfile %q cannot be removed, because the listener %q uses it", name, listenerName(&h.cfg))
		}
	}
	for _, s := range r.authServices {
		if s.cfg.SSLProfile == name {
			return fmt.Errorf("the sslProfile %q cannot be removed, because the authServicePlugin %q uses it", name, s.cfg.Name)
		}
	}
	for _, c := range r.connectors {
		if c.cfg.SSLProfile == name {
			return fmt.Errorf("the sslProfile %q cannot be removed, because the connector %q uses it", name, cmp.Or(c.cfg.Name, c.cfg.Address()))
		}
	}
	for _, o := range r.providers {
		if o.Spec().SSLProfile == name {
			return fmt.Errorf("the sslProfile %q cannot be removed, because the oauthProvider %q uses it", name, o.Spec().Name)
		}
	}
	delete(r.profiles, name)
	if p.stop != nil {
		p.stop()
	}
	return nil
}

// loadUsers reads the users file or sasldb of a listener, if it has one. Listeners with the
// same file share it.
func (r *Router) loadUsers(l *config.Listener) (err error) {
	f := l.UsersFile()
	if f == "" {
		return nil
	}
	u := r.usersOf(f)
	if u != nil {
		_, err = u.Reload()
	} else {
		u, err = auth.LoadUsers(f)
	}
	if err != nil {
		return fmt.Errorf("%v: the users cannot be loaded: %w", l.Pos, err)
	}
	r.mu.Lock()
	r.users[f] = u
	r.mu.Unlock()
	return nil
}

func (r *Router) usersOf(file string) *auth.Users {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.users[file]
}
