package oauth

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"sluice/router/control/auth"
)

const (
	// fetchTimeout is how long the provider may take to tell its keys.
	fetchTimeout = 10 * time.Second
	// maxDocument is the longest answer of a provider that is read, in bytes.
	maxDocument = 1 << 20
	// maxRedirects is how often a provider may say that something is elsewhere.
	maxRedirects = 5
)

// Network is how a provider is reached.
type Network struct {
	Dial func(ctx context.Context, network, address string) (net.Conn, error)
	TLS  func(host string) *tls.Config // nil: with the authorities of the system
}

// RoundTrip implements http.RoundTripper. Connections are not kept: the next fetch is minutes away.
func (n *Network) RoundTrip(r *http.Request) (*http.Response, error) {
	t := &http.Transport{Proxy: http.ProxyFromEnvironment, DialContext: n.Dial, DisableKeepAlives: true}
	if n.TLS != nil {
		t.TLSClientConfig = n.TLS(r.URL.Hostname())
	}
	return t.RoundTrip(r)
}

// fetch returns the keys that the provider has now.
func (p *Provider) fetch(ctx context.Context) ([]key, error) {
	ctx, cancel := context.WithTimeout(ctx, fetchTimeout)
	defer cancel()
	at := p.spec.JWKSURL
	if at == "" {
		document := Discovery(p.spec.Issuer)
		data, err := p.get(ctx, document)
		if err != nil {
			return nil, err
		}
		var says struct {
			Issuer string `json:"issuer"`
			Keys   string `json:"jwks_uri"`
		}
		if err := json.Unmarshal(data, &says); err != nil {
			return nil, fmt.Errorf("%s must be an OpenID discovery document, but begins with %.40q", document, data)
		}
		if says.Issuer != p.spec.Issuer { // OpenID Connect Discovery 1.0 §4.3
			return nil, fmt.Errorf("%s names another issuer, %.128q; set issuer to this name in the section oauthProvider, if it is the right one", document, says.Issuer)
		}
		if at = says.Keys; at == "" {
			return nil, fmt.Errorf("%s does not say where the keys are (jwks_uri); set jwksUrl in the section oauthProvider", document)
		}
		if securityOf(at) < securityOf(document) {
			return nil, fmt.Errorf("%s names keys at %.256q, where they could be replaced in transit; set jwksUrl in the section oauthProvider, preferably to an https URL", document, at)
		}
	}
	data, err := p.get(ctx, at)
	if err != nil {
		return nil, err
	}
	keys, skipped, err := parseKeys(data)
	if len(skipped) > 0 && !slices.Equal(skipped, p.skipped) {
		p.log.Warn().Strs("reasons", skipped).Msg("the router cannot use some keys of the identity provider, so it refuses the tokens that they sign")
	}
	p.skipped = skipped
	if err != nil {
		return nil, fmt.Errorf("%s %w", at, err)
	}
	return keys, nil
}

// Discovery is where an issuer says what it offers (OpenID Connect Discovery 1.0 §4).
func Discovery(issuer string) string {
	return strings.TrimSuffix(issuer, "/") + "/.well-known/openid-configuration"
}

func (p *Provider) get(ctx context.Context, at string) ([]byte, error) {
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, at, nil)
	if err != nil {
		return nil, err
	}
	r.Header.Set("Accept", "application/json, application/jwk-set+json")
	if p.spec.TokenFile != "" {
		if securityOf(at) == exposed {
			return nil, fmt.Errorf("tokenFile is not sent to %s without encryption; use https", at)
		}
		token, err := auth.ReadToken(p.spec.TokenFile)
		if err != nil {
			return nil, fmt.Errorf("tokenFile: %w", err)
		}
		r.Header.Set("Authorization", "Bearer "+token.Reveal())
	}
	client := http.Client{Transport: &p.network, CheckRedirect: func(to *http.Request, via []*http.Request) error {
		if len(via) > maxRedirects || securityOf(to.URL.String()) < securityOf(via[len(via)-1].URL.String()) {
			return fmt.Errorf("the server redirects to %s, but the router follows only a few redirects, and only to https", to.URL)
		}
		return nil
	}}
	answer, err := client.Do(r)
	if err != nil {
		var wrapped *url.Error
		if errors.As(err, &wrapped) {
			err = wrapped.Err
		}
		return nil, fmt.Errorf("%s: %w", at, err)
	}
	defer answer.Body.Close()
	if answer.StatusCode == http.StatusUnauthorized || answer.StatusCode == http.StatusForbidden {
		return nil, fmt.Errorf("%s answers %s; if it needs a bearer token, set tokenFile in the section oauthProvider", at, answer.Status)
	}
	if answer.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("%s answers %s", at, answer.Status)
	}
	data, err := io.ReadAll(io.LimitReader(answer.Body, maxDocument+1))
	if err != nil {
		return nil, fmt.Errorf("%s: %w", at, err)
	}
	if len(data) > maxDocument {
		return nil, fmt.Errorf("the answer from %s has more than %d bytes", at, maxDocument)
	}
	return data, nil
}
