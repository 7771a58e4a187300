package server

import (
	"crypto/tls"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"sluice/amqp"
	"sluice/router/control/auth"
	"sluice/router/control/config"
	"sluice/router/control/login"
	"sluice/router/control/oauth"
)

func TestOfferedMechanisms(t *testing.T) {
	file, err := auth.ParseUsers([]byte("bob:$2a$04$abcdefghijklmnopqrstuuuuuuuuuuuuuuuuuuuuuuuuuuuuuuuuuuu\n")) // bcrypt has no keys for SCRAM
	if err != nil {
		t.Fatal(err)
	}
	none, _ := login.NewMeshUsers("paris", nil, nil)
	mesh := func() *login.MeshUsers { return none }
	for _, c := range []struct {
		name, allowed string
		method        login.Method
		want          string
	}{
		{"a file", "SCRAM-SHA-256 PLAIN", login.Passwords{Users: file}, "[PLAIN]"},
		{"a mesh", "SCRAM-SHA-1 SCRAM-SHA-256 PLAIN", login.Passwords{Mesh: mesh}, "[SCRAM-SHA-256 PLAIN]"},
		{"both with PLAIN", "SCRAM-SHA-256 PLAIN", login.Passwords{Users: file, Mesh: mesh}, "[PLAIN]"},
		{"both without PLAIN", "SCRAM-SHA-256", login.Passwords{Users: file, Mesh: mesh}, "[SCRAM-SHA-256]"},
		{"no certificate", "EXTERNAL", login.Certificates{}, "[]TLS and a client certificate"},
		{"a removed provider", "PLAIN", new(login.Tokens), "[]"},
	} {
		l := &login.Login{Listener: &config.Listener{SASLMechanisms: strings.Fields(c.allowed)}, Methods: []login.Method{c.method}, TLS: new(tls.ConnectionState)}
		s := l.SASL()
		equal(t, c.name, fmt.Sprint(s.Mechanisms())+s.Needs, c.want)
	}
}

func TestTokensOfALogin(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		deadlines := make(chan struct{}, 8)
		opened := func(role config.Role, mechanism string) *login.Login {
			l := &login.Login{Listener: &config.Listener{OAuthProvider: "idp", Role: role}}
			l.Opened(mechanism, func() { deadlines <- struct{}{} })
			return l
		}
		put := func(l *login.Login, group string, lifetime time.Duration) string {
			return fmt.Sprint(l.Put(oauth.Identity{User: "ada", Groups: []string{group}, Expires: time.Now().Add(lifetime)}))
		}
		const unused = "false the connection has not logged in with a token"
		equal(t, "after a password", put(opened(config.RoleNormal, "PLAIN"), "g", time.Hour), unused)
		equal(t, "an anonymous broker", put(opened(config.RoleRouteContainer, "ANONYMOUS"), "g", time.Hour), unused)

		l := opened(config.RoleNormal, "")
		equal(t, "the first token", put(l, "first", time.Second), "true <nil>")
		equal(t, "a renewal", put(l, "long", time.Hour), "false <nil>")
		equal(t, "a shorter one", put(l, "short", time.Minute), "false <nil>")
		time.Sleep(2 * time.Minute)
		equal(t, "deadlines", len(deadlines), 1)
		equal(t, "the longest token applies again", fmt.Sprint(l.Expire()), "[long] true")
		l.Closed()
		equal(t, "expiry after the close", fmt.Sprint(l.Expire()), "[] false")
		equal(t, "a token after the close", put(l, "late", time.Minute), "false the connection is closing")
		time.Sleep(2 * time.Hour)
		equal(t, "deadlines after the close", len(deadlines), 1)
	})
}

func TestReviewOfLogins(t *testing.T) {
	equal(t, "a listener without users", login.CheckUser(nil, "ada").Condition, amqp.CondUnauthorizedAccess)
	equal(t, "a verified router", login.CheckID([]string{"B"}, "B", "anonymous", config.RoleInterRouter, true), nil)
	equal(t, "a router from before peerIds", login.CheckID([]string{"B"}, "B", "anonymous", config.RoleInterRouter, false).Condition, amqp.CondConnectionForced)
}
