package login

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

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
			l.tried, l.Reason = p.Claimed(token), refusal.Why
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
	return append(mechs, others...)
}

// Renew verifies a new token for the user of l. The error is an *oauth.Refusal if the token is at fault.
func (t *Tokens) Renew(ctx context.Context, l *Login, token string) (id oauth.Identity, err error) {
	p := t.Load()
	if p == nil {
		return id, errors.New("the oauthProvider was removed from the configuration")
	}
	switch id, err = p.Verify(ctx, l.From, token); {
	case err != nil:
	case l.token.User == "":
		err = &oauth.Refusal{Why: "the connection has not logged in with a token"}
	case id.User != l.token.User:
		err = &oauth.Refusal{Why: fmt.Sprintf("the token is for another user: %.128q", id.User)}
	}
	return id, err
}

// OnExpiry calls f when the client's token expires, if it has one. It is called under the connection's lock.
func (l *Login) OnExpiry(f func()) {
	if l.token.User != "" {
		l.expiry = time.AfterFunc(time.Until(l.token.Expires), f)
	}
}

// Extend postpones the expiry after Renew. It is called under the connection's lock.
func (l *Login) Extend(until time.Time) {
	if until.After(l.token.Expires) && l.expiry.Stop() {
		l.token.Expires = until
		l.expiry.Reset(time.Until(until))
	}
}
