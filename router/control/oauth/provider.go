package oauth

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"net/netip"
	"reflect"
	"slices"
	"sync"
	"time"

	"github.com/rs/zerolog"

	"sluice/amqp/sasl"
	"sluice/router/control/auth"
)

const (
	// freshKeys is how old keys become before they are fetched again. A key that the provider has
	// withdrawn counts for so long.
	freshKeys = 15 * time.Minute
	// fetchPause is the least time from one fetch to the next. So a provider that is gone is soon
	// found when it is back, and logins with keys that nobody has do not keep it busy.
	fetchPause = 3 * time.Second
	// maxRemembered is how many tokens are remembered at least; at most it is twice as many.
	maxRemembered = 8192
)

// A Provider is an identity provider whose tokens users log in with. It is safe for concurrent use.
type Provider struct {
	spec    Spec
	network Network
	queue   *auth.Queue
	log     zerolog.Logger
	wanted  chan struct{} // a login waits for a fetch

	skipped []string // why the last fetch has left keys out; owned by Run

	mu      sync.Mutex                              // guards the fields below
	keys    []key                                   // the slice does not change
	seen    auth.Memory[[sha256.Size]byte, verdict] // what is known of tokens by the keys
	fetched time.Time                               // when the keys came; zero: never
	failure error                                   // of the last fetch
	now     chan struct{}                           // closed when the current fetch has ended; nil without a fetch
	next    chan struct{}                           // closed when the next one that begins has ended
}

// New returns a provider, whose keys Run fetches. Signatures are checked in the queue.
func New(s Spec, n Network, q *auth.Queue, log zerolog.Logger) *Provider {
	return &Provider{
		spec: s, network: n, queue: q, log: log.With().Str("provider", s.Name).Logger(),
		wanted: make(chan struct{}, 1), next: make(chan struct{}), seen: auth.NewMemory[[sha256.Size]byte, verdict](maxRemembered),
	}
}

// Inherit takes over the keys of a provider that this one replaces, if it is the same to the outside. It
// is called before Run.
func (p *Provider) Inherit(old *Provider) {
	if old.spec.Issuer != p.spec.Issuer || old.spec.JWKSURL != p.spec.JWKSURL {
		return
	}
	old.mu.Lock()
	keys, fetched := old.keys, old.fetched
	old.mu.Unlock()
	p.mu.Lock()
	defer p.mu.Unlock()
	p.keys, p.fetched = keys, fetched
}

// Spec is what the provider was made from.
func (p *Provider) Spec() Spec { return p.spec }

// Status is what is known of the provider: how many keys it has, when they came, and why the last
// fetch has failed; nil if it has not.
func (p *Provider) Status() (keys int, fetched time.Time, failure error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return len(p.keys), p.fetched, p.failure
}

// Run keeps the keys fresh until ctx is done.
func (p *Provider) Run(ctx context.Context) {
	defer p.end()
	for {
		began := time.Now()
		p.begin()
		keys, err := p.fetch(ctx)
		if ctx.Err() != nil {
			return
		}
		p.take(keys, err)
		pause := freshKeys
		if err != nil {
			pause = 0
		}
		select {
		case <-ctx.Done():
			return
		case <-p.wanted:
		case <-time.After(pause):
		}
		select {
		case <-ctx.Done():
			return
		case <-time.After(time.Until(began.Add(fetchPause))):
		}
	}
}

// begin begins a fetch; take ends it.
func (p *Provider) begin() {
	p.mu.Lock()
	defer p.mu.Unlock()
	select {
	case <-p.wanted: // by logins that wait for this one
	default:
	}
	p.now, p.next = p.next, make(chan struct{})
}

// end lets nobody wait for a fetch any more.
func (p *Provider) end() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.failure = errEnded
	if p.now != nil {
		close(p.now)
		p.now = nil
	}
	close(p.next)
}

var errEnded = errors.New("its oauthProvider was removed, or the router is shutting down")

// take takes what a fetch has come to. If the provider cannot be asked, the old keys last until MaxKeyAge.
func (p *Provider) take(keys []key, err error) {
	p.mu.Lock()
	failed, had := p.failure, len(p.keys)
	if p.failure = err; err == nil || errors.Is(err, errNoKeys) {
		p.fetched = time.Now()
	} else if p.spec.MaxKeyAge == 0 || time.Since(p.fetched) < p.spec.MaxKeyAge {
		keys = p.keys
	}
	if !reflect.DeepEqual(keys, p.keys) {
		p.keys, p.seen = keys, auth.NewMemory[[sha256.Size]byte, verdict](maxRemembered)
	}
	close(p.now)
	p.now = nil
	p.mu.Unlock()
	switch {
	case had > 0 && errors.Is(err, errNoKeys):
		p.log.Error().Err(err).Msg("the identity provider has withdrawn all its keys: nobody can log in with its tokens now")
	case had > 0 && keys == nil:
		p.log.Error().Err(err).Msg("the cached keys of the identity provider have expired: restore access to it, or raise maxKeyAgeSeconds")
	case err != nil && failed == nil && had == 0:
		p.log.Error().Err(err).Msg("cannot fetch the keys of the identity provider: nobody can log in with its tokens now")
	case err != nil && failed == nil:
		p.log.Warn().Err(err).Int("keys", had).Msg("cannot fetch new keys from the identity provider: the old ones stay in use")
	case err == nil && (failed != nil || had == 0):
		p.log.Info().Int("keys", len(keys)).Msg("the router has fetched the keys of the identity provider")
	}
}

// Verify finds out who a token is for, when it is the turn of the address that it comes from. The
// error is a Refusal if the token is not right; sasl.ErrBusy, wrapped, if that cannot be said now.
func (p *Provider) Verify(ctx context.Context, from netip.Addr, token string) (Identity, error) {
	sum := sha256.Sum256([]byte(token))
	v, known := p.recall(sum)
	if !known {
		t, refused := p.spec.read(token)
		if refused != nil {
			return Identity{}, refused
		}
		v = p.spec.judge(t.claims)
		if _, err := v.at(time.Now()); err != nil { // with any signature
			return Identity{}, err
		}
		keys, valid, err := p.checkSignature(ctx, from, t, nil)
		if err == nil && !valid && t.kid == "" { // only a fetch can tell a new key from a forgery
			keys, valid, err = p.checkSignature(ctx, from, t, keys)
		}
		if err != nil {
			return Identity{}, err
		}
		if !valid {
			p.requestFetch() // the provider may have reused the kid for a new key
			v = verdict{refused: errSignature}
		}
		p.remember(sum, v, keys)
	}
	return v.at(time.Now())
}

var errSignature = refuse("the signature of the token is wrong")

// checkSignature verifies a token with a key set other than tried, and returns that set.
func (p *Provider) checkSignature(ctx context.Context, from netip.Addr, t *claimed, tried []key) ([]key, bool, error) {
	keys, err := p.keysFor(ctx, t, tried)
	if err != nil {
		return nil, false, err
	}
	valid := false
	err = p.queue.Check(ctx, from, func() (right, checked bool) {
		valid = t.signedBy(keys)
		return valid, true
	})
	if err != nil { // the check may still be running
		return nil, false, err
	}
	return keys, valid, nil
}

func (p *Provider) requestFetch() {
	select {
	case p.wanted <- struct{}{}:
	default:
	}
}

// sameSet reports whether two non-empty key sets come from the same fetch.
func sameSet(a, b []key) bool { return len(a) > 0 && len(b) > 0 && &a[0] == &b[0] }

// keysFor returns all keys when there is one that a token may be signed with. If there is none it
// waits for the fetch that is under way, and for the next one, since the provider may have a new key.
func (p *Provider) keysFor(ctx context.Context, t *claimed, tried []key) ([]key, error) {
	keys, now, next, failure := p.find(t, tried)
	if keys == nil && now != nil {
		if err := await(ctx, now); err != nil {
			return nil, err
		}
		keys, _, _, failure = p.find(t, tried)
	} else {
		failure = nil // which is old
	}
	if keys == nil && failure == nil {
		p.requestFetch()
		if err := await(ctx, next); err != nil {
			return nil, err
		}
		keys, _, _, failure = p.find(t, tried)
	}
	switch {
	case keys != nil:
		return keys, nil
	case failure == errEnded:
		return nil, fmt.Errorf("the token cannot be checked, because %w; %w", errEnded, sasl.ErrBusy)
	case failure != nil && !errors.Is(failure, errNoKeys):
		return nil, fmt.Errorf("the token cannot be checked, because the router cannot fetch the keys of the identity provider: %w; %w", failure, sasl.ErrBusy)
	case tried != nil:
		return nil, errSignature
	}
	return nil, refuse("the token is signed with the key %.64q, which the identity provider does not have", t.kid)
}

func await(ctx context.Context, fetch chan struct{}) error {
	select {
	case <-fetch:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// find is keysFor without waiting. It returns the fetches that there are, and why the last one failed.
func (p *Provider) find(t *claimed, tried []key) (keys []key, now, next chan struct{}, failure error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !sameSet(p.keys, tried) && slices.ContainsFunc(p.keys, func(k key) bool { return k.suits(t.kid, t.Method.Alg()) }) {
		keys = p.keys
	}
	return keys, p.now, p.next, p.failure
}

func (p *Provider) recall(sum [sha256.Size]byte) (verdict, bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.seen.Get(sum)
}

// remember keeps a verdict, unless the keys have changed that have led to it.
func (p *Provider) remember(sum [sha256.Size]byte, v verdict, by []key) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if sameSet(p.keys, by) {
		p.seen.Put(sum, v)
	}
}

// Claimed is the user name in a token, or empty. The signature is not checked.
func (p *Provider) Claimed(token string) string {
	t, refused := p.spec.read(token)
	if refused != nil {
		return ""
	}
	user, _ := claim(t.claims, p.spec.UserClaim).(string)
	return user
}
