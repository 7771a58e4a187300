package config

import (
	"net/url"
	"slices"
	"strings"

	"sluice/router/control/auth"
	"sluice/router/control/files"
	"sluice/router/control/oauth"
	"sluice/router/control/schema"
)

// OAuthProvider is an oauthProvider entity.
type OAuthProvider struct {
	oauth.Spec
	Pos Position
}

func (b *builder) addProvider(e *entity) {
	p := decode(e, OAuthProvider{Pos: e.pos})
	p.Algorithms = b.algorithms(e)
	if e.get("audiences") != nil && p.Audiences == nil {
		b.mistake(e.posOf("audiences"), "audiences is empty; set it to the value that the claim \"aud\" has in tokens for this router")
	}
	if e.get("userClaim") != nil && p.UserClaim == "" {
		b.mistake(e.posOf("userClaim"), "userClaim must be the name of a claim such as sub or email, but is empty")
	}
	if p.TokenFile != "" && !b.elsewhere {
		if _, err := auth.ReadToken(p.TokenFile); err != nil {
			b.warn(e.posOf("tokenFile"), "tokenFile: %s, so the router cannot fetch the provider's keys yet", files.Reason(err))
		}
	}
	https := b.checkURL(e, "issuer")
	if e.get("jwksUrl") != nil {
		https = b.checkURL(e, "jwksUrl") // and nobody asks the issuer
	}
	if e.get("sslProfile") != nil && !https && !b.flawed(e) {
		b.warn(e.posOf("sslProfile"), "sslProfile has no effect, because the URL of the provider's keys does not begin with https:")
	}
	b.config.Providers = append(b.config.Providers, p)
}

// algorithms reads those that tokens may be signed with; nil means all.
func (b *builder) algorithms(e *entity) (list []string) {
	for _, word := range words(e.text("algorithms")) {
		i := slices.IndexFunc(oauth.Algorithms, func(name string) bool { return strings.EqualFold(name, word) })
		pos, all := e.posOf("algorithms"), "some of "+strings.Join(oauth.Algorithms, ", ")
		switch {
		case i >= 0:
			list = append(list, oauth.Algorithms[i])
		case strings.EqualFold(word, "none"):
			b.unknown(pos, all, "", "algorithm none would let everybody log in, because its tokens are not signed")
		case strings.HasPrefix(strings.ToUpper(word), "HS"):
			b.unknown(pos, all, "", "algorithm %s is not allowed, because everybody who can check its tokens can also make them", quoted(word))
		default:
			b.unknown(pos, all, schema.Nearest(word, oauth.Algorithms), "there is no algorithm %s", quoted(word))
		}
	}
	return list
}

// checkURL reports a mistake unless text is the URL of a web server. It returns whether the URL begins with https.
func (b *builder) checkURL(e *entity, name string) (https bool) {
	g := e.get(name)
	if g == nil {
		return false
	}
	u, err := url.Parse(g.text)
	if err != nil || u.Scheme != "https" && u.Scheme != "http" || u.Hostname() == "" || u.User != nil || u.Fragment != "" {
		b.mistake(g.value.pos, "%s must be a URL such as https://login.example.com, but is %s", name, quoted(g.text))
		return false
	}
	if fetched := name == "jwksUrl" || e.get("jwksUrl") == nil; fetched && u.Scheme == "http" && !IsLoopback(u.Hostname()) {
		const risk = "the provider's keys without encryption, so an attacker can replace them and log in as any user"
		if allow := e.get("allowHttp"); allow != nil && allow.yes {
			b.warn(g.value.pos, "the router fetches "+risk+"; use https in %s", name)
		} else {
			b.mistake(g.value.pos, "the router would fetch "+risk+"; use https in %s, or set allowHttp: yes if the network is trusted", name)
		}
	}
	return u.Scheme == "https"
}

// checkProvider reports listeners that have no use for a provider.
func (b *builder) checkProvider(e *entity, l *Listener) {
	if l.OAuthProvider == "" {
		return
	}
	pos := e.posOf("oauthProvider")
	switch {
	case l.SASLPlugin != "":
		b.mistake(pos, "both oauthProvider and saslPlugin are given; use one of them")
	case l.Role.BetweenRouters():
		b.mistake(pos, "oauthProvider is not allowed with role: %s; set saslUsersFile, or sslProfile and saslMechanisms: EXTERNAL", l.Role)
	case !l.TakesAMQP():
		b.warn(pos, "oauthProvider has no effect, because this HTTP listener does not accept AMQP clients; set websockets: yes, or remove oauthProvider")
	case !slices.ContainsFunc(saslSupported, l.AllowsTokens) && (l.Role != RoleNormal || !l.Allows("ANONYMOUS")):
		b.warn(pos, "oauthProvider has no effect, because saslMechanisms has none of OAUTHBEARER, XOAUTH2 and PLAIN")
	}
}
