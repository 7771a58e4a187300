package config

import (
	"fmt"
	"strings"
	"testing"
)

const providerText = "oauthProvider {\nname: idp\nissuer: https://idp.example.com\naudiences: sluice, other\n%s}\nlistener {\nhost: ::1\nauthenticatePeer: yes\noauthProvider: idp\n%s}\n"

// Tokens are a way to log in.
func TestOAuthProvider(t *testing.T) {
	c := load(t, "x.conf", fmt.Sprintf(providerText, "algorithms: es256 EdDSA\n", ""))
	p := c.Providers[0]
	if fmt.Sprintf("%v %v %v %v", p.Audiences, p.Algorithms, p.UserClaim, p.ClockSkew) != "[sluice other] [ES256 EdDSA] sub 1m0s" || len(c.Warnings) > 0 {
		t.Errorf("%+v, %v", p, c.Warnings)
	}
}

// What is wrong with a provider, or with a listener that has one, is told with what is right.
func TestOAuthMistakes(t *testing.T) {
	for _, test := range []struct{ provider, listener, want string }{
		{"algorithms: none\n", "", "algorithm none would let everybody log in"},
		{"algorithms: RS256 HS256\n", "", `algorithm "HS256" is not allowed, because everybody who can check its tokens can also make them`},
		{"algorithms: RS265\n", "", `there is no algorithm "RS265"; did you mean RS256?`},
		{"jwksUrl: idp/keys\n", "", `jwksUrl must be a URL such as https://login.example.com, but is "idp/keys"`},
		{"jwksUrl: http://idp.example.com/keys\nallowHttp: yes\n", "", "warning: the router fetches the provider's keys without encryption"},
		{"sslProfile: ca\n", "", `there is no sslProfile "ca"`},
		{"clockSkewSeconds: 3600\n", "", "clockSkewSeconds must be an integer from 0 to 600"},
		{"userClaim: \"\"\n", "", "userClaim must be the name of a claim"},
		{"audiences: \",\"\n", "", "audiences is empty; set it to"},
		{"", "oauthProvider: ipd\n", `there is no oauthProvider "ipd"; did you mean idp?`},
		{"", "saslMechanisms: EXTERNAL\n", "warning: oauthProvider has no effect, because saslMechanisms has none of OAUTHBEARER, XOAUTH2 and PLAIN"},
		{"", "oauthProvider: \"\"\nsaslMechanisms: XOAUTH2\n", "warning: the listener has no oauthProvider, so the router does not offer XOAUTH2"},
		{"", "host: 0.0.0.0\n", "error: clients could send their tokens to 0.0.0.0:5672 in clear text"},
		{"", "role: edge\n}\nrouter {\nmode: interior\nid: a\n", "oauthProvider is not allowed with role: edge"},
		{"", "saslPlugin: s\n}\nauthServicePlugin {\nname: s\nhost: localhost\nport: 1\n", "both oauthProvider and saslPlugin"},
	} {
		c, problems := LoadText("x.conf", fmt.Sprintf(providerText, test.provider, test.listener), Options{})
		got := problems.Error()
		if c != nil {
			got = c.Warnings.Error()
		}
		if !strings.Contains(got, test.want) {
			t.Errorf("%s%s: got %s\nwant %s", test.provider, test.listener, got, test.want)
		}
	}
}

func TestKeysOverPlainHTTP(t *testing.T) {
	for attributes, valid := range map[string]bool{
		"issuer: http://idp":                         false,
		"issuer: HTTP://idp\nallowHttp: no":          false,
		"issuer: https://idp\njwksUrl: http://idp/k": false,
		"issuer: http://idp\njwksUrl: https://idp/k": true,
		"issuer: http://idp\nallowHttp: yes":         true,
		"issuer: http://127.0.0.1:8080":              true,
	} {
		c, problems := LoadText("x.conf", "oauthProvider {\nname: p\naudiences: a\n"+attributes+"\n}\n", Options{})
		if (c != nil) != valid || !valid && !strings.Contains(problems.Error(), "allowHttp: yes") {
			t.Errorf("%q: %v", attributes, problems)
		}
	}
}
