package web

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"sluice/router/control/measure"
)

func options() Options {
	return Options{
		Name: "R", Healthz: true, Metrics: NewMetrics(10, func() measure.Snapshot { return measure.Snapshot{} }),
		Ready: func() string { return "" },
		AMQP:  func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusSwitchingProtocols) },
	}
}

// / says what is here, and what is not here says so.
func TestIndex(t *testing.T) {
	h := Handler(options())
	if w := get(h, "GET", "/"); w.Code != 200 || !strings.Contains(w.Body.String(), "router R") ||
		!strings.Contains(w.Body.String(), "/metrics") || !strings.Contains(w.Body.String(), "/readyz") || !strings.Contains(w.Body.String(), "subprotocol amqp") {
		t.Errorf("%d %s", w.Code, w.Body)
	}
	if w := get(h, "GET", "/nope"); w.Code != 404 || !strings.Contains(w.Body.String(), "no page /nope") {
		t.Errorf("%d %s", w.Code, w.Body)
	}
	o := options()
	o.Metrics, o.AMQP, o.Healthz = nil, nil, false
	if w := get(Handler(o), "GET", "/"); strings.Contains(w.Body.String(), "/metrics") || strings.Contains(w.Body.String(), "WebSocket") || strings.Contains(w.Body.String(), "healthz") {
		t.Errorf("%s", w.Body)
	}
	for _, path := range []string{"/metrics", "/healthz", "/readyz"} {
		if w := get(Handler(o), "GET", path); w.Code != 404 {
			t.Errorf("%s: %d", path, w.Code)
		}
	}
}

// As Qpid Dispatch answers.
func TestHealthAndMetrics(t *testing.T) {
	o := options()
	waits, shortage := "for something", ""
	o.Ready = func() string { return waits }
	o.Shortage = func() string { return shortage }
	h := Handler(o)
	for _, method := range []string{"GET", "POST"} {
		if w := get(h, method, "/healthz"); w.Code != 200 || w.Body.String() != "OK\n" || !strings.HasPrefix(w.Header().Get("Content-Type"), "text/plain") {
			t.Errorf("%d %v %q", w.Code, w.Header(), w.Body)
		}
	}
	if w := get(h, "GET", "/readyz"); w.Code != 503 || w.Body.String() != "for something\n" {
		t.Errorf("%d %q", w.Code, w.Body)
	}
	waits = ""
	if w := get(h, "GET", "/readyz"); w.Code != 200 || w.Body.String() != "OK\n" {
		t.Errorf("%d %q", w.Code, w.Body)
	}
	shortage = "memory is short"
	if w := get(h, "GET", "/readyz"); w.Code != 200 || w.Body.String() != "memory is short\n" {
		t.Errorf("a router that is short of something still serves: %d %q", w.Code, w.Body)
	}
	for _, path := range []string{"/metrics", "/metrics/sub"} {
		if w := get(h, "GET", path); w.Code != 200 || !strings.Contains(w.Body.String(), "\nsluice_links 0\n") {
			t.Errorf("%s: %d", path, w.Code)
		}
	}
}

// A request for a WebSocket becomes one on any path, where that is enabled.
func TestWebSocketRequests(t *testing.T) {
	ask := func(o Options, path string) *httptest.ResponseRecorder {
		w := httptest.NewRecorder()
		r := httptest.NewRequest("GET", path, nil)
		r.Header.Set("Upgrade", "websocket")
		Handler(o).ServeHTTP(w, r)
		return w
	}
	for _, path := range []string{"/", "/metrics", "/amqp"} {
		if w := ask(options(), path); w.Code != http.StatusSwitchingProtocols {
			t.Errorf("%s: %d", path, w.Code)
		}
	}
	o := options()
	o.AMQP = nil
	if w := ask(o, "/"); w.Code != http.StatusForbidden || !strings.Contains(w.Body.String(), "does not accept AMQP over WebSocket") {
		t.Errorf("%d %s", w.Code, w.Body)
	}
	o = options()
	o.RequireTLS = true
	if w := ask(o, "/"); w.Code != http.StatusBadRequest || !strings.Contains(w.Body.String(), "only HTTPS") {
		t.Errorf("%d %s", w.Code, w.Body)
	}
}

// What says more than that the router lives is for those who have shown who they
// are, with a certificate or a password.
func TestAuth(t *testing.T) {
	o := options()
	o.Auth = &Auth{}
	verified := &tls.ConnectionState{VerifiedChains: [][]*x509.Certificate{{{}}}}
	for _, test := range []struct {
		path, user, password string
		tls                  *tls.ConnectionState
		users                bool
		status               int
	}{
		{"/healthz", "", "", nil, false, 200},
		{"/readyz", "", "", nil, false, 200},
		{"/metrics", "", "", nil, false, 403},
		{"/metrics", "", "", &tls.ConnectionState{}, false, 403},
		{"/metrics", "a", "b", nil, false, 403},
		{"/metrics", "", "", verified, false, 200},
		{"/", "", "", nil, false, 403},
		{"/metrics", "", "", nil, true, 401},
		{"/metrics", "a", "wrong", nil, true, 401},
		{"/metrics", "a", "b", nil, true, 200},
		{"/metrics", "late", "b", nil, true, 503},
		{"/metrics", "", "", verified, true, 200},
	} {
		o.Auth.Verify = nil
		if test.users {
			o.Auth.Verify = func(_ context.Context, _, user, password string) (bool, error) {
				if user == "late" {
					return false, errors.New("many others wait")
				}
				return user == "a" && password == "b", nil
			}
		}
		w := httptest.NewRecorder()
		r := httptest.NewRequest("GET", test.path, nil)
		r.TLS = test.tls
		if test.user != "" {
			r.SetBasicAuth(test.user, test.password)
		}
		Handler(o).ServeHTTP(w, r)
		if w.Code != test.status || (w.Code == 401) != (w.Header().Get("WWW-Authenticate") != "") {
			t.Errorf("%+v: %d %s", test, w.Code, w.Body)
		}
	}
}

func TestReadinessWithSeed(t *testing.T) {
	h := Handler(Options{Name: "B", Healthz: true, Ready: func() string { return "" }, Joining: func(string) string { return "alone" }})
	for path, want := range map[string]int{"/readyz": 200, "/readyz?seed=B": 200, "/readyz?seed=A": 503, "/readyz?seed=": 503} {
		w := httptest.NewRecorder()
		if h.ServeHTTP(w, httptest.NewRequest("GET", path, nil)); w.Code != want {
			t.Errorf("%s: got %d, want %d", path, w.Code, want)
		}
	}
}
