package identity

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	goamqp "github.com/Azure/go-amqp"

	"sluice/tests/harness"
	"sluice/tests/harness/terminal"
)

// router starts a router with the configuration of the guide, whose users come from the provider.
func router(t testing.TB, p *provider) *harness.Binary {
	t.Helper()
	guide, err := os.ReadFile("../../deploy/guide/tenants.md")
	must(t, err)
	_, text, _ := strings.Cut(string(guide), "```yaml\noauthProvider:")
	text, _, _ = strings.Cut("oauthProvider:"+text, "```")
	for from, to := range map[string]string{
		"https://login.example.com/realms/company": p.url() + "\n    clockSkewSeconds: 0", "port: 5672": "port: 0",
	} {
		if !strings.Contains(text, from) {
			t.Fatalf("the guide has no %s", from)
		}
		text = strings.Replace(text, from, to, 1)
	}
	return harness.Start(t, terminal.Conf(t, text))
}

// dial logs in with the client of Azure.
func dial(t testing.TB, r *harness.Binary, token string) (*goamqp.Conn, error) {
	t.Helper()
	c, err := goamqp.Dial(ctx(t), r.URL(), &goamqp.ConnOptions{SASLType: goamqp.SASLTypeXOAUTH2("whoever", token, 8<<10)})
	if err == nil {
		t.Cleanup(func() { c.Close() })
	}
	return c, err
}

func session(t testing.TB, c *goamqp.Conn) *goamqp.Session {
	t.Helper()
	s, err := c.NewSession(ctx(t), nil)
	must(t, err)
	return s
}

// Users come in with their token, and do what their groups may.
func TestLogIn(t *testing.T) {
	p := newProvider(t).start()
	r := router(t, p)
	reader, err := dial(t, r, p.token("ada", "audience=sluice", "group=staff", "group=readers"))
	must(t, err)
	in, err := session(t, reader).NewReceiver(ctx(t), "orders", nil)
	must(t, err)
	// The commands of sluice read the token from a file.
	file := filepath.Join(t.TempDir(), "token")
	must(t, os.WriteFile(file, []byte(p.token("bob", "audience=sluice")+"\n"), 0o600))
	sent := make(chan string, 1)
	go func() {
		out, err := exec.CommandContext(ctx(t), harness.Path(t), "send", "orders", "hello", "-u", r.URL(), "--token-file", file).CombinedOutput()
		sent <- fmt.Sprintf("%v\n%s", err, out)
	}()
	m, err := in.Receive(ctx(t), nil)
	must(t, err)
	must(t, in.AcceptMessage(ctx(t), m))
	if result := <-sent; !strings.HasPrefix(result, "<nil>") {
		t.Error(result)
	}
	if fmt.Sprint(m.Value) != "hello" && string(m.GetData()) != "hello" {
		t.Errorf("got %v", m)
	}
	if out, err := exec.CommandContext(ctx(t), harness.Path(t), "receive", "orders", "-u", r.URL(), "--token-file", file).CombinedOutput(); err == nil || !strings.Contains(string(out), "policy") {
		t.Errorf("bob is no reader, and reads: %v\n%s", err, out)
	}
	for _, want := range []string{"sasl=XOAUTH2 tls=false user=ada", "sasl=OAUTHBEARER tls=false user=bob"} {
		r.WaitLog(want, 1)
	}
}

// The log says why a token was refused, and the token is not in it.
func TestRefused(t *testing.T) {
	p := newProvider(t).start()
	r := router(t, p)
	for scope, why := range map[string]string{
		"audience=mail":                `because="the token is for the audience \"mail\", which the oauthProvider does not allow"`,
		"audience=sluice lifetime=-5s": `because="the token has expired"`,
	} {
		token := p.token("ada", scope)
		if _, err := dial(t, r, token); err == nil {
			t.Errorf("%s is good enough", scope)
		}
		r.WaitLog(why, 1)
		if strings.Contains(r.Log(), token[:60]) {
			t.Error("the token is in the log")
		}
	}
	r.WaitLog("tried=ada", 1)
}

// put sends a token to $cbs, as Azure's clients do, and returns the status.
func put(t testing.TB, s *goamqp.Session, token string) (code any, text any) {
	t.Helper()
	in, err := s.NewReceiver(ctx(t), "$cbs", &goamqp.ReceiverOptions{TargetAddress: "answers"})
	must(t, err)
	defer in.Close(ctx(t))
	out, err := s.NewSender(ctx(t), "$cbs", nil)
	must(t, err)
	defer out.Close(ctx(t))
	to := "answers"
	must(t, out.Send(ctx(t), &goamqp.Message{
		Value:                 token,
		Properties:            &goamqp.MessageProperties{ReplyTo: &to, MessageID: "1"},
		ApplicationProperties: map[string]any{"operation": "put-token", "type": "jwt", "name": "amqp://router/orders"},
	}, nil))
	m, err := in.Receive(ctx(t), nil)
	must(t, err)
	must(t, in.AcceptMessage(ctx(t), m))
	return m.ApplicationProperties["status-code"], m.ApplicationProperties["status-description"]
}

// Of two connections whose tokens expire, the one goes on whose client has renewed its own.
func TestRenewAndExpire(t *testing.T) {
	p := newProvider(t).start()
	r := router(t, p)
	short := func() string { return p.token("ada", "audience=sluice", "lifetime=5s") }
	renewed, err := dial(t, r, short())
	must(t, err)
	s := session(t, renewed)
	if code, text := put(t, s, p.token("eve", "audience=sluice")); code != int32(401) {
		t.Errorf("the token of somebody else: %v %v", code, text)
	}
	if code, text := put(t, s, p.token("ada", "audience=sluice")); code != int32(202) {
		t.Errorf("a new token: %v %v", code, text)
	}
	other, err := dial(t, r, short())
	must(t, err)
	select {
	case <-other.Done():
		if err := other.Err(); err == nil || !strings.Contains(err.Error(), "has expired") {
			t.Errorf("got %v", err)
		}
	case <-ctx(t).Done():
		t.Fatal("the connection goes on")
	}
	if _, err := s.NewSender(ctx(t), "orders", nil); err != nil { // later than its first token
		t.Errorf("the renewed connection has ended: %v", err)
	}
}

// A new key of the provider is known as soon as somebody has a token of it.
func TestRotate(t *testing.T) {
	p := newProvider(t).start()
	r := router(t, p)
	old := p.token("ada", "audience=sluice")
	_, err := dial(t, r, old)
	must(t, err)
	p.rotate()
	_, err = dial(t, r, p.token("ada", "audience=sluice"))
	must(t, err)
	if _, err = dial(t, r, old); err == nil {
		t.Error("the old key still counts")
	}
}

// While the provider is gone users come in with tokens that they have.
func TestProviderIsLost(t *testing.T) {
	p := newProvider(t).start()
	r := router(t, p)
	first, second := p.token("ada", "audience=sluice"), p.token("bob", "audience=sluice")
	_, err := dial(t, r, first)
	must(t, err)
	p.stop()
	for _, token := range []string{first, second} {
		_, err = dial(t, r, token)
		must(t, err)
	}
	p.start() // with another key
	_, err = dial(t, r, p.token("ada", "audience=sluice"))
	must(t, err)
}

// A router starts without its provider, says so, and finds it later.
func TestProviderComesLater(t *testing.T) {
	p := newProvider(t)
	r := router(t, p)
	r.WaitLog("nobody can log in with its tokens now", 1)
	p.start()
	_, err := dial(t, r, p.token("ada", "audience=sluice"))
	must(t, err)
}
