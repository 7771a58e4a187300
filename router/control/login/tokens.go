package login

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"

	"sluice/amqp/sasl"
	"sluice/router/control/oauth"
)

// Tokens checks the tokens of an identity provider. A reload swaps the provider, so that open
// connections renew with the new settings, or sets it to nil if it is removed.
type Tokens struct{ atomic.Pointer[oauth.Provider] }

// offer puts the bearer mechanisms first. The password of PLAIN may be a token, too.
func (t *Tokens) offer(l *Login, others []sasl.ServerMechanism) (mechs []sasl.ServerMechanism) {
	p := t.Load()
	if p == nil {
		return others
	}
	verify := func(ctx context.Context, token string) (identity string, ok bool, err error) {
		id, err := p.Verify(ctx, l.From, token)
		if refusal, is := errors.AsType[*oauth.Refusal](err); is {
			l.tried = p.Claimed(token)
			l.Reason = refusal.Why
			return "", false, nil
		} else if err != nil {
			return "", false, err
		}
		l.token = id
		return id.User, true, nil
	}
	for _, name := range sasl.BearerMechanisms {
		if l.Listener.AllowsTokens(name) {
			mechs = append(mechs, &sasl.Bearer{Mechanism: name, Verify: verify, Discovery: oauth.Discovery(p.Spec().Issuer)})
		}
	}
	if l.Listener.AllowsTokens(sasl.MechanismPlain) {
		var passwords sasl.PlainVerifier
		others = slices.DeleteFunc(others, func(m sasl.ServerMechanism) bool {
			plain, is := m.(*sasl.Plain)
			if is {
				passwords = plain.Verify
			}
			return is
		})
		mechs = append(mechs, &sasl.Plain{Verify: func(ctx context.Context, user, password string) (string, bool, error) {
			if passwords != nil && !oauth.Is(password) {
				return passwords(ctx, user, password)
			}
			return verify(ctx, password)
		}})
	}
	if l.Listener.AllowsTokens(sasl.MechanismAnonymous) {
		others = append(others, &sasl.Anonymous{})
	}
	return append(mechs, others...)
}

// Verify checks a token from $cbs. The error is an *oauth.Refusal if the token is at fault.
func (t *Tokens) Verify(ctx context.Context, l *Login, token string) (oauth.Identity, error) {
	p := t.Load()
	if p == nil {
		return oauth.Identity{}, errors.New("the oauthProvider was removed from the configuration")
	}
	return p.Verify(ctx, l.From, token)
}
