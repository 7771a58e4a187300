package router

import (
	"encoding/pem"
	"errors"
	"fmt"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"sluice/amqp/frames"
	"sluice/amqp/sasl"
	"sluice/router/control/auth"
	"sluice/router/control/oauth/oauthtest"
)

const tokenListener = "listener {\nname: l\nhost: 127.0.0.1\nport: 0\nauthenticatePeer: yes\noauthProvider: idp\n}\n"

// served returns an identity provider that answers over https, and the file of its authority.
func served(t *testing.T) (i *oauthtest.Issuer, ca string) {
	i = oauthtest.New("")
	s := httptest.NewUnstartedServer(i)
	t.Cleanup(s.Close)
	i.URL = "https://" + s.Listener.Addr().String()
	s.StartTLS()
	ca = filepath.Join(t.TempDir(), "ca.pem")
	if err := os.WriteFile(ca, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: s.Certificate().Raw}), 0o600); err != nil {
		t.Fatal(err)
	}
	return i, ca
}

func providerOf(i *oauthtest.Issuer, more string) string {
	return fmt.Sprintf("oauthProvider {\nname: idp\nissuer: %s\naudiences: %s\n%s}\n", i.URL, oauthtest.Audience, more)
}

// A provider is known by its sslProfile.
func TestProviderOverTLS(t *testing.T) {
	i, ca := served(t)
	profile := "sslProfile {\nname: ca\ncaCertFile: " + ca + "\n}\n"
	r := start(t, profile+providerOf(i, "sslProfile: ca\n")+tokenListener)
	from := auth.Source("127.0.0.1:1")
	if id, err := r.OAuthProvider("idp").Verify(t.Context(), from, i.Token("ada", nil)); err != nil || id.User != "ada" {
		t.Errorf("got %v, %v", id, err)
	}
	r = start(t, providerOf(i, "")+tokenListener)
	if _, err := r.OAuthProvider("idp").Verify(t.Context(), from, i.Token("ada", nil)); !errors.Is(err, sasl.ErrBusy) || !strings.Contains(err.Error(), "unknown authority") {
		t.Errorf("without it: %v", err)
	}
}

// A reload changes a provider for the next login. Its keys stay, since it may be gone just now.
func TestReloadOfProviders(t *testing.T) {
	i := oauthtest.New("")
	s := httptest.NewUnstartedServer(i)
	i.URL = "http://" + s.Listener.Addr().String()
	s.Start()
	defer s.Close()
	text := providerOf(i, "") + tokenListener
	r := start(t, text)
	token := i.Token("ada", map[string]any{"email": "ada@example.com"})
	user := func() string {
		id, err := r.OAuthProvider("idp").Verify(t.Context(), auth.Source("127.0.0.1:1"), token)
		return fmt.Sprint(id.User, err)
	}
	if got := user(); got != "ada<nil>" {
		t.Error(got)
	}
	i.Down(true)
	if o, err := r.Reload(load(t, providerOf(i, "userClaim: email\n")+tokenListener)); strings.Join(o.Applied, "; ") != "oauthProvider \"idp\" replaced" || err != nil {
		t.Errorf("%+q, %v", o, err)
	}
	if got := user(); got != "ada@example.com<nil>" {
		t.Error(got)
	}
	if o, err := r.Reload(load(t, "listener {\nname: l\nhost: 127.0.0.1\nport: 0\n}\n")); err != nil || r.OAuthProvider("idp") != nil {
		t.Errorf("%+q, %v", o, err)
	}
}

// Logins that cannot be checked have a limit of their own for their lines: they do not hide how other connections end.
func TestLinesAboutPostponedLogins(t *testing.T) {
	i := oauthtest.New("")
	s := httptest.NewUnstartedServer(i)
	i.URL = "http://" + s.Listener.Addr().String()
	s.Start()
	s.Close() // the identity provider is away
	r, end := startLogged(t, providerOf(i, "")+tokenListener)
	header := frames.ProtocolHeader(frames.ProtoSASL)
	login := frames.AppendFrame(header[:], frames.TypeSASL, 0, &frames.SASLInit{
		Mechanism: sasl.MechanismOAuthBearer, InitialResponse: []byte("n,,\x01auth=Bearer " + i.Token("ada", nil) + "\x01\x01"),
	})
	var clients sync.WaitGroup
	// The logins end in two bursts: those that join the first fetch of the keys fail with it, and the others wait for the
	// next. The log admits ten lines a second, so 41 exceed its limit even if each burst spans two seconds.
	for range 41 {
		clients.Go(func() { say(t, r, string(login)) })
	}
	clients.Wait()
	if log := end(); !strings.Contains(log, "not logged: login postponed") {
		t.Errorf("the log says nothing of them:\n%s", log)
	}
}
